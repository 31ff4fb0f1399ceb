//! Bank accounts, as Jepsen tests them: transfers between accounts, and reads of all of them. The accounts and their total never change.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::history::History;
use crate::model::Mismatch;
use crate::op::{Function, Key};
use crate::values::one_line;

/// The name of the operation that moves money. In a [`History`] it is the key of a transaction.
pub(crate) const TRANSFER: &str = "transfer";

/// Balances are exact to this many decimal places.
const DECIMALS: usize = 9;

const UNIT: i128 = 10_i128.pow(DECIMALS as u32);

/// What a history of bank accounts shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Accounts {
    /// Number of reads that were answered.
    pub reads: usize,
    /// Number of accounts in the first read.
    pub accounts: usize,
    /// The total of the first read, without its decimal places.
    pub total: i64,
    /// Reads of other accounts, of another total, or of a negative balance where that is forbidden: the number of the event, and a sentence.
    pub wrong: Vec<(u32, String)>,
}

/// Whether balances may be negative.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Negative {
    #[default]
    Forbidden,
    Allowed,
}

/// What every read has to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Invariant {
    /// The same accounts, each with a balance. Levels that allow read skew or lost updates promise no more.
    Accounts,
    /// Also the same total.
    Total(Negative),
}

/// An answered read: the balance of each account that has one, in units of the last decimal place.
struct Balances(BTreeMap<String, Option<i128>>);

/// Whether `history` is about a bank: it has a transfer, or nothing but reads of maps of numbers.
#[must_use]
pub fn is_bank(history: &History) -> bool {
    if history.has_transaction_named(TRANSFER) {
        let is_read_or_transfer = |operation: crate::Operation<'_>| {
            operation.f == Function::Read || operation.key.is_some_and(|key| *key.0 == *TRANSFER)
        };
        let has_amount = |operation: crate::Operation<'_>| {
            operation.f == Function::Txn && !crate::micro_op::are_accesses(history.values(), operation.value)
        };
        return history.operations().iter().all(is_read_or_transfer)
            && history.operations().iter().any(has_amount);
    }
    if history.operations().iter().any(|operation| operation.f != Function::Read) {
        return false;
    }
    let answers = history.operations().iter().filter_map(|read| Some(history.values().json(read.answer()?)));
    let mut answers = answers.peekable();
    let has_accounts = answers.peek().and_then(Value::as_object).is_some_and(|first| !first.is_empty());
    has_accounts && answers.all(|answer| answer.is_object() && Balances::of(&answer).is_some())
}

/// Compares every read with the first one. `None` if no read was answered.
///
/// # Errors
/// If the history has other operations than reads and transfers.
pub fn judge(history: &History, invariant: Invariant) -> Result<Option<Accounts>, Mismatch> {
    let mut found: Option<Accounts> = None;
    // Under `jepsen.independent`, each key is a bank of its own.
    let mut firsts: BTreeMap<Option<&Key>, Balances> = BTreeMap::new();
    for operation in history.operations() {
        let is_transfer =
            operation.f == Function::Txn && operation.key.is_some_and(|key| *key.0 == *TRANSFER);
        if operation.f != Function::Read && !is_transfer {
            return Err(Mismatch::new("bank", &operation, format!("does not support `{}`", operation.f)));
        }
        if is_transfer {
            continue;
        }
        let Some(answer) = operation.answer() else { continue };
        let answer = history.values().json(answer);
        let accounts = found.get_or_insert(Accounts { reads: 0, accounts: 0, total: 0, wrong: Vec::new() });
        accounts.reads += 1;
        let event = u32::try_from(operation.index.0).unwrap_or(u32::MAX);
        let Some(balances) = Balances::of(&answer) else {
            accounts
                .wrong
                .push((event, format!("{} is not a list of balances", one_line(&answer.to_string()))));
            continue;
        };
        if firsts.is_empty() {
            accounts.accounts = balances.0.len();
            accounts.total = i64::try_from(balances.total() / UNIT).unwrap_or(i64::MAX);
        }
        let violations = balances.violations(firsts.get(&operation.key).unwrap_or(&balances), invariant);
        accounts.wrong.extend(violations.into_iter().map(|sentence| (event, sentence)));
        firsts.entry(operation.key).or_insert(balances);
    }
    Ok(found)
}

impl Balances {
    /// The balances in `{0 7, 1 3}`, `[7 3]`, `[[0 7] [1 3]]` or `[{:id 0, :balance 7} ..]`.
    fn of(answer: &Value) -> Option<Self> {
        let name = |account: &Value| account.as_str().map_or_else(|| account.to_string(), str::to_owned);
        let row = |(index, item): (usize, &Value)| match item {
            Value::Array(pair) if pair.len() == 2 => Some((name(&pair[0]), balance(&pair[1])?)),
            Value::Object(row) => {
                let account = row.get("id").or_else(|| row.get("account"));
                Some((account.map_or_else(|| index.to_string(), name), balance(row.get("balance")?)?))
            }
            _ => Some((index.to_string(), balance(item)?)),
        };
        let (balances, count): (BTreeMap<_, _>, _) = match answer {
            Value::Object(map) => {
                let entries = map.iter().map(|(account, amount)| Some((account.clone(), balance(amount)?)));
                (entries.collect::<Option<_>>()?, map.len())
            }
            Value::Array(items) => (items.iter().enumerate().map(row).collect::<Option<_>>()?, items.len()),
            _ => return None,
        };
        (balances.len() == count).then_some(Self(balances))
    }

    fn total(&self) -> i128 {
        self.0.values().flatten().fold(0, |total, balance| total.saturating_add(*balance))
    }

    fn violations(&self, first: &Self, invariant: Invariant) -> Vec<String> {
        let mut sentences = Vec::new();
        if invariant != Invariant::Accounts && self.total() != first.total() {
            let now = shown(self.total());
            let before = shown(first.total());
            sentences.push(format!("the accounts have {now} together, and had {before} before"));
        } else if !self.0.keys().eq(first.0.keys()) {
            let now: BTreeSet<_> = self.0.keys().collect();
            let before: BTreeSet<_> = first.0.keys().collect();
            sentences.extend(
                now.difference(&before)
                    .next()
                    .map(|new| format!("account {} was not there before", one_line(new))),
            );
            sentences.extend(
                before.difference(&now).next().map(|gone| format!("account {} is missing", one_line(gone))),
            );
        }
        let violation = |(account, balance): (&String, &Option<i128>)| match *balance {
            None => Some(format!("account {} has no balance", one_line(account))),
            Some(debt @ ..0) if invariant == Invariant::Total(Negative::Forbidden) => {
                Some(format!("account {} has {}", one_line(account), shown(debt)))
            }
            Some(_) => None,
        };
        sentences.extend(self.0.iter().find_map(violation));
        sentences
    }
}

/// `Some(None)` for nil, and `None` for what is not an amount. Drivers return decimals as strings, too.
#[expect(clippy::option_option, reason = "an account may lack its balance")]
fn balance(value: &Value) -> Option<Option<i128>> {
    let text = match value {
        Value::Null => return Some(None),
        Value::Number(number) if number.is_f64() => format!("{:.DECIMALS$}", number.as_f64()?),
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.trim_end_matches('M').to_owned(),
        _ => return None,
    };
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let fraction = fraction.trim_end_matches('0');
    if DECIMALS < fraction.len() || whole.trim_start_matches('-').is_empty() {
        return None;
    }
    format!("{whole}{fraction:0<DECIMALS$}").parse().ok().map(Some)
}

fn shown(amount: i128) -> String {
    let sign = if amount < 0 { "-" } else { "" };
    let whole = (amount / UNIT).unsigned_abs();
    let fraction = (amount % UNIT).unsigned_abs();
    format!("{sign}{whole}.{fraction:0DECIMALS$}").trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::{Format, read};

    fn wrong(first: &str, second: &str, invariant: Invariant) -> Vec<String> {
        let text = format!(
            "{{:type :ok, :f :read, :process 0, :value {first}}}
             {{:type :ok, :f :transfer, :process 2, :value {{:from 0, :to 1, :amount 3}}}}
             {{:type :ok, :f :read, :process 0, :value {second}}}"
        );
        let history = read(text.as_bytes(), "bank.edn", Format::Auto).expect("it can be read").history;
        assert!(is_bank(&history));
        let accounts = judge(&history, invariant).expect("it is a bank").expect("it has reads");
        accounts.wrong.into_iter().map(|(_, sentence)| sentence).collect()
    }

    const NO_DEBTS: Invariant = Invariant::Total(Negative::Forbidden);

    #[test]
    fn a_total_that_changes_a_debt_and_another_account_are_found() {
        for (second, invariant, count) in [
            ("{0 5, 1 5}", NO_DEBTS, 0),
            ("{0 5N, 1 5M}", NO_DEBTS, 0),
            ("{0 5, 1 6}", NO_DEBTS, 1),
            ("{0 5, 1 6}", Invariant::Accounts, 0),
            ("{0 11, 1 -1}", NO_DEBTS, 1),
            ("{0 11, 1 -1}", Invariant::Total(Negative::Allowed), 0),
            ("{0 10, 1 nil}", NO_DEBTS, 1),
            ("{0 10}", Invariant::Accounts, 1),
            ("{0 7, 9 3}", NO_DEBTS, 2),
            ("{}", NO_DEBTS, 1),
            ("nil", NO_DEBTS, 1),
        ] {
            assert_eq!(wrong("{0 7, 1 3}", second, invariant).len(), count, "{second}");
        }
    }

    #[test]
    fn balances_have_several_forms_and_exact_decimals() {
        for form in
            ["[A B]", "[[0 A] [1 B]]", "[{:id 0, :balance A} {:id 1, :balance B}]", "{:a \"A\", :b \"B\"}"]
        {
            let with = |a, b| form.replace('A', a).replace('B', b);
            assert_eq!(wrong(&with("0.1", "0.2"), &with("0.3", "0"), NO_DEBTS), [""; 0], "{form}");
            let changed = wrong(&with("0.1", "0.2"), &with("0.3", "10"), NO_DEBTS);
            assert_eq!(changed, ["the accounts have 10.3 together, and had 0.3 before"], "{form}");
        }
    }
}
