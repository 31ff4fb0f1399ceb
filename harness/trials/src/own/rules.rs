//! Judges the answers of a workload of the user's own by its rules.

use std::collections::BTreeSet;

use foreign::client::NOT_OFFERED;
use foreign::dialogue::print_of;
use histories::history::Ending;
use histories::journal::Index;
use histories::{Checker, History, Limits, Report, Verdict, plain};
use record::Naming;
use record::results::RULES;
use serde::Deserialize;
use serde_json::json;

use super::answers::{
    answered, broken, changed_totals, distorted, lost, repeated, settled, shown, shrunk, unknown, wrong_sums,
};
use super::file::{Additions, Rule};
use super::{OwnWorkload, model};
use crate::told::told;

/// The most findings of one rule that are reported.
const FINDINGS_MAX: usize = 5;

/// Judges a history by the rules of a workload.
#[derive(Debug, Clone)]
pub struct Rules(pub OwnWorkload);

/// What a program that judges a history prints.
#[derive(Debug, Deserialize)]
struct Judgement {
    valid: bool,
    #[serde(default)]
    because: String,
    /// Numbers of the operations that show it.
    #[serde(default)]
    operations: Vec<u64>,
}

impl Checker for Rules {
    fn name(&self) -> &'static str {
        RULES
    }

    fn check(&self, history: &History, limits: &Limits<'_>) -> Report {
        let verdict = not_offered(history).unwrap_or_else(|| self.judge(history, limits));
        let checked_keys = self.0.file().rules.len() as u64;
        Report { name: self.name(), verdict, checked_keys, certificates: Vec::new() }
    }
}

impl Rules {
    /// The worst verdict of all rules.
    fn judge(&self, history: &History, limits: &Limits<'_>) -> Verdict {
        let verdicts = self.0.file().rules.iter().map(|rule| self.judge_by(rule, history, limits));
        let worst = verdicts.reduce(|worst, next| match (&worst, &next) {
            (Verdict::Unknown(_), Verdict::Unknown(_)) => worst,
            _ => worst.and(next),
        });
        worst.unwrap_or_else(|| Verdict::Unknown("vacuous: the workload has no [[rules]]".to_owned()))
    }

    fn judge_by(&self, rule: &Rule, history: &History, limits: &Limits<'_>) -> Verdict {
        let settled = |read, additions: &[_]| settled(history, read, additions, self.0.file().settle);
        let found = match rule {
            Rule::Total(f) => changed_totals(&answered(history, f)),
            Rule::Unique(f) => repeated(&answered(history, f)),
            Rule::Grows(f) => shrunk(answered(history, f)),
            Rule::Keeps(Additions { added, read }) => {
                let additions = answered(history, added);
                lost(&additions, &settled(read, &additions))
            }
            Rule::Sum(Additions { added, read }) => {
                let additions = answered(history, added);
                wrong_sums(&additions, &unknown(history, added), &settled(read, &additions))
            }
            Rule::Echoes(f) => distorted(&answered(history, f)),
            Rule::Model(name) => return model::judge(*name, history, limits),
            Rule::Program(command) => return self.ask(command, history).unwrap_or_else(Verdict::Unknown),
        };
        match found {
            Ok(anomalies) if anomalies.is_empty() => Verdict::Valid,
            Ok(anomalies) => Verdict::Invalid(anomalies.into_iter().take(FINDINGS_MAX).collect()),
            Err(reason) => {
                let name: &str = rule.into();
                Verdict::Unknown(format!("vacuous: nothing shows whether the rule `{name}` holds: {reason}"))
            }
        }
    }

    /// Lets a program judge. `Err` says why it gave no judgement.
    fn ask(&self, command: &str, history: &History) -> Result<Verdict, String> {
        let lines: String = history
            .operations()
            .iter()
            .map(|it| told(history, &it, Naming::Key).to_string() + "\n")
            .collect();
        let printed = print_of(command, self.0.folder(), lines.as_bytes())?;
        let last = printed.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
        // Without the map, a list such as `[true]` would pass for a judgement.
        let judgement = serde_json::from_str::<serde_json::Map<_, _>>(last).and_then(Judgement::deserialize);
        let Judgement { valid, because, operations } = judgement.map_err(|_| {
            format!(
                "`{command}` printed {} instead of a judgement such as {{\"valid\": true}}",
                shown(&json!(last))
            )
        })?;
        if valid {
            return Ok(Verdict::Valid);
        }
        let known: BTreeSet<u64> = history.operations().iter().map(|it| it.index.0).collect();
        if let Some(unknown) = operations.iter().find(|number| !known.contains(number)) {
            return Err(format!("`{command}` names operation {unknown}, which does not exist"));
        }
        let sentence =
            if because.is_empty() { format!("`{command}` says so") } else { plain(&because).to_string() };
        Ok(Verdict::Invalid(vec![broken(operations.into_iter().map(Index).collect(), sentence)]))
    }
}

/// A client that does not know an operation makes the run useless.
fn not_offered(history: &History) -> Option<Verdict> {
    let mut refused = history
        .operations()
        .iter()
        .filter(|operation| matches!(operation.ending, Ending::Fail { error, .. } if error == NOT_OFFERED));
    let name = refused.next()?.key.map(|key| plain(&key.0).to_string()).unwrap_or_default();
    Some(Verdict::Unknown(format!("the client does not offer `{name}`, which this workload needs")))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use histories::{Function, Outcome};
    use serde_json::Value;

    use super::*;
    use crate::fixtures::{history, timeout};

    const TOTAL: &str = "total = 'read'";
    const KEEPS: &str = "keeps = { added = 'add', read = 'read' }";

    /// What a workload with `rule` says of operations that follow each other: name, argument, answer.
    fn judge(rule: &str, operations: &[(&str, Value, Value)]) -> Verdict {
        let folder = tempfile::tempdir().expect("there is room for temporary files");
        let (path, header) = (folder.path().join("w.toml"), if rule.is_empty() { "" } else { "[[rules]]" });
        std::fs::write(&path, format!("[operations.read]\n[operations.add]\n{header}\n{rule}\n")).unwrap();
        let row = |(at, (f, argument, answer)): (u64, _)| {
            ([at * 2, at * 2 + 1], 0, Function::Txn, f, argument, Outcome::Ok(answer))
        };
        let history = history((0_u64..).zip(operations.iter().cloned()).map(row));
        Rules(OwnWorkload::load(&path).expect("it is a workload")).judge(&history, &Limits::default())
    }

    fn read(answer: Value) -> (&'static str, Value, Value) {
        ("read", Value::Null, answer)
    }

    fn add(number: i64) -> (&'static str, Value, Value) {
        ("add", json!(number), Value::Null)
    }

    fn is_invalid(verdict: &Verdict, names: &str) -> bool {
        matches!(verdict, Verdict::Invalid(anomalies) if anomalies[0].sentence.contains(names))
    }

    #[test]
    fn each_rule_holds_or_is_broken_by_an_answer() {
        let totals = [read(json!({"a": 3, "b": 4})), read(json!({"a": 2, "b": 5}))];
        assert_eq!(judge(TOTAL, &totals), Verdict::Valid);
        assert!(is_invalid(&judge(TOTAL, &[json!([3, 4]), json!([3, 3])].map(read)), "which is 6 in all"));

        let grown = [1, 1, 2].map(Value::from).map(read);
        assert_eq!(judge("grows = 'read'", &grown), Verdict::Valid);
        assert!(is_invalid(&judge("unique = 'read'", &grown), "both returned 1"));
        assert!(is_invalid(&judge("grows = 'read'", &[json!(2), json!(1)].map(read)), "returned 1 although"));

        assert_eq!(judge(KEEPS, &[add(1), read(json!([1])), add(2), read(json!([2, 1]))]), Verdict::Valid);
        assert_eq!(judge(KEEPS, &[add(1), read(json!(["1"]))]), Verdict::Valid);
        assert!(is_invalid(&judge(KEEPS, &[add(1), add(2), read(json!([2]))]), "lacks 1 of 2 acknowledged"));

        let sum = "sum = { added = 'add', read = 'read' }";
        assert_eq!(judge(sum, &[add(2), read(json!(1)), add(-3), read(json!("-1"))]), Verdict::Valid);
        assert!(is_invalid(&judge(sum, &[add(2), add(3), read(json!(3))]), "returned 3 instead of 5"));

        let echo = "echoes = 'read'";
        assert_eq!(judge(echo, &[("read", json!({"a": 1}), json!({"a": 1}))]), Verdict::Valid);
        assert!(is_invalid(&judge(echo, &[("read", json!(1), json!(2))]), "returned 2 instead of 1"));
    }

    #[test]
    fn an_addition_of_unknown_outcome_may_be_in_the_sum() {
        let row = |at, f, argument, outcome| ([at, at + 5], at, Function::Txn, f, argument, outcome);
        let reads = [(20, 7), (30, 2), (40, 8)]
            .map(|(at, sum)| row(at, "read", Value::Null, Outcome::Ok(json!(sum))));
        let additions =
            [row(0, "add", json!(2), Outcome::Ok(Value::Null)), row(10, "add", json!(5), timeout())];
        let history = history(additions.into_iter().chain(reads));
        let found =
            wrong_sums(&answered(&history, "add"), &unknown(&history, "add"), &answered(&history, "read"));
        let [found] = &found.expect("the reads came last")[..] else { panic!("one read is wrong") };
        assert!(found.sentence.contains("returned 8 instead of 2 to 7"), "{found:?}");
    }

    #[test]
    fn a_read_may_lag_until_the_system_has_had_the_time_to_settle() {
        let row = |(at, f)| ([at, at + 1], 0, Function::Txn, f, json!(7), Outcome::Ok(json!([])));
        let history = history([(0, "add"), (10, "read"), (110, "read"), (120, "read")].map(row));
        let reads =
            |ms| settled(&history, "read", &answered(&history, "add"), Duration::from_millis(ms)).len();
        assert_eq!([0, 100, 101].map(reads), [3, 2, 0]);
    }

    #[test]
    fn money_is_counted_in_every_spelling() {
        let judge = |answers: [Value; 2]| judge(TOTAL, &answers.map(read));
        assert_eq!(judge([json!({"a": 0.1, "b": 0.2}), json!({"a": 0.3})]), Verdict::Valid);
        assert!(is_invalid(&judge([json!([1.5, 2.5]), json!([1.5, 2.25])]), "which is 3.75 in all"));
        assert!(is_invalid(&judge([json!(["10", "20"]), json!(["10", "19"])]), "which is 29 in all"));
        assert!(is_invalid(&judge([json!([10, 20]), json!([])]), "which is 0 in all"));
    }

    #[test]
    fn a_rule_about_which_no_answer_says_anything_is_not_kept() {
        let check = |rule: &str, operations: &[(&str, Value, Value)], reason: &str| {
            let verdict = judge(rule, operations);
            assert!(matches!(&verdict, Verdict::Unknown(said) if said.contains(reason)), "{verdict:?}");
        };
        let silent = [Value::Null, json!("done")].map(read);
        check(TOTAL, &silent, "the rule `total` holds: fewer than two answers have numbers");
        check("", &silent, "has no [[rules]]");
        check("grows = 'read'", &silent, "fewer than two answers are numbers");
        check("unique = 'read'", &silent, "fewer than two operations returned a value");
        check(KEEPS, &silent, "no answer came after the last addition");
        check(KEEPS, &[add(1), read(json!("1"))], "which is no list");
    }

    #[test]
    fn a_program_judges_and_a_broken_one_decides_nothing() {
        let operations = [("read", json!(7), json!([1, 2]))];
        let judge = |command: &str| judge(&format!("program = '''{command}'''"), &operations);
        assert_eq!(judge("grep -q '\"answer\":\\[1,2\\]' && echo '{\"valid\": true}'"), Verdict::Valid);
        let said = judge("echo '{\"valid\": false, \"because\": \"it rains\", \"operations\": [0]}'");
        assert!(is_invalid(&said, "it rains"), "{said:?}");
        let nonsense = "echo '{\"valid\": false, \"operations\": [7]}'";
        for wrong in ["exit 1", "echo yes", "echo [true]", "true", nonsense] {
            assert!(matches!(judge(wrong), Verdict::Unknown(_)), "{wrong}");
        }
    }

    #[test]
    fn a_model_judges_each_key_and_names_the_operations() {
        let add = ("add", json!({"key": "a", "value": 7}), json!("OK"));
        let check = |key: &str, answer| {
            judge("model = \"set\"", &[add.clone(), ("read", json!({"key": key}), answer)])
        };
        assert_eq!([check("a", json!([7])), check("b", json!([]))], [Verdict::Valid, Verdict::Valid]);
        let Verdict::Invalid(anomalies) = check("a", json!([])) else { panic!("7 is lost") };
        assert!([0, 2].iter().all(|event| anomalies[0].ops.contains(&Index(*event))), "{anomalies:?}");
    }

    #[test]
    fn the_judge_of_logs_finds_lost_and_repeated_messages() {
        let rule = concat!("program = \"python3 '", env!("CARGO_MANIFEST_DIR"), "/workloads/log.py'\"");
        let send =
            |message: u64, offset: u64| ("send", json!({"log": "a", "message": message}), json!(offset));
        let check =
            |polled| judge(rule, &[send(7, 0), send(8, 1), ("poll", json!({"log": "a", "from": 0}), polled)]);
        assert_eq!(check(json!([[0, 7]])), Verdict::Valid);
        assert!(is_invalid(&check(json!([])), "skips 7"));
        assert!(is_invalid(&check(json!([[1, 8]])), "skips 7"));
        assert!(is_invalid(&check(json!([[0, 7], [1, 8], [2, 8]])), "8 has the offsets 1 and 2"));
    }

    #[test]
    fn the_judge_of_consumers_finds_gaps_strangers_and_offsets_that_nobody_committed() {
        let rule =
            concat!("program = \"python3 '", env!("CARGO_MANIFEST_DIR"), "/workloads/kafka.py' judge\"");
        let send = |message: u64, offset: u64| ("send", json!({"key": "0", "msg": message}), json!(offset));
        let commit = ("commit_offsets", json!({"offsets": {"0": 0}}), Value::Null);
        let check = |last| judge(rule, &[send(7, 0), send(8, 2), send(9, 3), commit.clone(), last]);
        let poll = |entries| check(("poll", json!({"offsets": {"0": 1}}), json!({"0": entries})));
        let list = |offset| check(("list_committed_offsets", json!({"keys": ["0"]}), json!({"0": offset})));
        assert_eq!([poll(json!([[2, 8]])), poll(json!([])), list(2)], [const { Verdict::Valid }; 3]);
        assert!(is_invalid(&poll(json!([[3, 9]])), "skips 8 at offset 2"));
        assert!(is_invalid(&poll(json!([[0, 7]])), "returns the offsets [0]"));
        assert!(is_invalid(&poll(json!([[2, 9]])), "offset 2 of log 0 has 8 and 9"));
        assert!(is_invalid(&poll(json!([[1, 5]])), "has 5, which nobody sent"));
        assert!(is_invalid(&list(3), "nobody committed 2"));
    }
}
