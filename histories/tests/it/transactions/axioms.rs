//! The weaker levels, decided by trying every order in which the transactions could have committed. (After Biswas and Enea, *On the
//! complexity of checking transactional consistency*, 2019.)

use super::schedules::{Op, Txn};

/// What a transaction must have seen of another one, if it saw something of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sees {
    /// Nothing, not even that reads fit together.
    AnyReads,
    Nothing,
    /// Everything that it wrote.
    Transactions,
    /// Also everything that had led to it, in the same session or through reads.
    Past,
}

/// A read of what others had written: the reader, the key and the list.
type External = (usize, u8, Vec<u32>);

/// Whether some order explains the reads.
pub(crate) fn keeps(txns: &[Txn], sees: Sees) -> bool {
    let mut order: Vec<usize> = (0..txns.len()).collect();
    let Some((reads, is_whole)) = external(txns) else { return false };
    if matches!(sees, Sees::Transactions | Sees::Past) && !is_whole {
        return false;
    }
    any_order(&mut order, 0, &mut |order| fits(txns, &reads, order, sees))
}

/// Whether `test` holds for some order.
pub(crate) fn any_order(
    order: &mut Vec<usize>,
    from: usize,
    test: &mut impl FnMut(&[usize]) -> bool,
) -> bool {
    if from == order.len() {
        return test(order);
    }
    (from..order.len()).any(|next| {
        order.swap(from, next);
        let found = any_order(order, from + 1, test);
        order.swap(from, next);
        found
    })
}

/// The reads without what a transaction had written itself, and whether each transaction always saw one state. `None` if one missed its own
/// writes, which no level allows.
fn external(txns: &[Txn]) -> Option<(Vec<External>, bool)> {
    let mut reads = Vec::new();
    let mut is_whole = true;
    for (number, txn) in txns.iter().enumerate() {
        let mut first: [Option<Vec<u32>>; 2] = Default::default();
        for (index, op) in txn.ops.iter().enumerate() {
            let Op::Read(key, list) = op else { continue };
            let own: Vec<u32> = txn.ops[..index].iter().filter_map(|op| own(op, *key)).collect();
            let others = list.strip_suffix(&own[..])?;
            let known = first[*key as usize].get_or_insert_with(|| others.to_vec());
            is_whole &= known == others;
            reads.push((number, *key, others.to_vec()));
        }
    }
    Some((reads, is_whole))
}

fn own(op: &Op, key: u8) -> Option<u32> {
    match op {
        Op::Append(other, value) if *other == key => Some(*value),
        _ => None,
    }
}

fn fits(txns: &[Txn], reads: &[External], order: &[usize], sees: Sees) -> bool {
    let index = |txn: usize| order.iter().position(|other| *other == txn).expect("it is in the order");
    let written = |txn: usize, key| txns[txn].ops.iter().filter_map(move |op| own(op, key));
    let whole = |key| order.iter().flat_map(move |txn| written(*txn, key)).collect::<Vec<u32>>();
    if sees == Sees::AnyReads {
        let mut longest = reads.iter().filter(|(_, key, list)| list.len() == longest(reads, *key));
        return longest.all(|(_, key, list)| whole(*key).starts_with(list));
    }
    // How many transactions of the order each read saw of its key; the last of them wrote to it.
    let mut seen: Vec<(usize, u8, usize)> = Vec::new();
    for (reader, key, list) in reads {
        let mut length = 0;
        let mut count = 0;
        for (number, txn) in order.iter().enumerate() {
            let wrote = written(*txn, *key).count();
            if length < list.len() && 0 < wrote {
                length += wrote;
                count = number + 1;
            }
        }
        if length != list.len() || !whole(*key).starts_with(list) {
            return false;
        }
        seen.push((*reader, *key, count));
    }
    // A transaction reads from the writer of every element.
    let read_from = |reader: usize| {
        let reads = seen.iter().filter(move |(other, ..)| *other == reader);
        reads.flat_map(|(_, key, count)| {
            order[..*count].iter().copied().filter(|txn| written(*txn, *key).next().is_some())
        })
    };
    let sessions = sees == Sees::Past;
    let in_session = |txn: usize| {
        let before = move |other: &usize| {
            sessions && txns[*other].session == txns[txn].session && txns[*other].span.1 < txns[txn].span.0
        };
        (0..txns.len()).filter(before)
    };
    let direct = |txn: usize| read_from(txn).chain(in_session(txn)).collect::<Vec<usize>>();
    if (0..txns.len()).any(|txn| direct(txn).into_iter().any(|before| index(txn) <= index(before))) {
        return false;
    }
    let past = |txn: usize| {
        let mut past = direct(txn);
        let mut next = 0;
        while sees == Sees::Past && next < past.len() {
            let more: Vec<usize> = direct(past[next]).into_iter().filter(|txn| !past.contains(txn)).collect();
            past.extend(more);
            next += 1;
        }
        past
    };
    sees == Sees::Nothing
        || seen.iter().all(|(reader, key, count)| {
            past(*reader)
                .into_iter()
                .all(|txn| txn == *reader || written(txn, *key).next().is_none() || index(txn) < *count)
        })
}

fn longest(reads: &[External], key: u8) -> usize {
    reads.iter().filter(|(_, other, _)| *other == key).map(|(.., list)| list.len()).max().unwrap_or(0)
}
