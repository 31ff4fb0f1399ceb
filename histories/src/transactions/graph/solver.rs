//! Finds out whether some choice of arcs leaves a graph without a cycle.
//!
//! Where the order of two writes is unknown, each order means other arcs. A choice with only one possible order is made at once; that mostly
//! decides everything. The rest is tried.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::transactions::budget::Budget;
use crate::transactions::history::id;

/// From one node to another.
pub(crate) type Arc = (u32, u32);

/// The arcs of both orders of two writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Choice {
    pub(crate) arcs: [Vec<Arc>; 2],
}

/// What was found out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Solution {
    /// Some orders leave no cycle. The places of the nodes in an order that keeps to them.
    Acyclic(Vec<u32>),
    /// There is always a cycle.
    Cyclic(Reason),
    /// It would take too long, or too much memory.
    Undecided,
}

/// Why there is always a cycle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Reason {
    /// Both orders of this choice make one, given these arcs.
    Choice(usize, Vec<Arc>),
    /// These arcs have to be there, and make one.
    Arcs(Vec<Arc>),
    /// Every guess led to one.
    Guesses,
}

/// The most memory for the table of ways, in bytes.
const TABLE_BYTES_MAX: usize = 256 << 20;

/// The most guesses.
const GUESSES_MAX: usize = 2_000;

/// Each guess makes a new table of ways. All of them together handle about so many words at most, which takes seconds.
const WORDS_MAX: usize = 1 << 30;

/// Decides about the graph of `count` nodes with `arcs`. Nodes with a lower number probably come first.
pub(crate) fn solve(count: usize, arcs: &[Arc], choices: &[Choice], budget: &Budget<'_>) -> Solution {
    let table_bytes = count.div_ceil(64) * 8 * count;
    if TABLE_BYTES_MAX < table_bytes || budget.allow::<u8>(table_bytes).is_err() {
        return Solution::Undecided;
    }
    let mut guesses = GUESSES_MAX.min(WORDS_MAX / ((count / 64 + 16) * (arcs.len() + choices.len() + 1)));
    let state = State { arcs: arcs.to_vec(), made: vec![None; choices.len()] };
    search(count, choices, state, &mut guesses, budget)
}

#[derive(Debug, Clone)]
struct State {
    arcs: Vec<Arc>,
    /// Which order each choice has.
    made: Vec<Option<usize>>,
}

impl State {
    fn make(&mut self, choices: &[Choice], number: usize, order: usize) {
        self.made[number] = Some(order);
        self.arcs.extend(&choices[number].arcs[order]);
    }
}

fn search(
    count: usize,
    choices: &[Choice],
    mut state: State,
    guesses: &mut usize,
    budget: &Budget<'_>,
) -> Solution {
    let order = match propagate(count, choices, &mut state, budget) {
        Ok(order) => order,
        Err(answer) => return answer,
    };
    let runs_forwards = |(from, to): &Arc| order[*from as usize] < order[*to as usize];
    let mut open = None;
    for (number, choice) in choices.iter().enumerate().filter(|(number, _)| state.made[*number].is_none()) {
        if !choice.arcs.iter().any(|arcs| arcs.iter().all(runs_forwards)) {
            open = Some(number);
            break;
        }
    }
    let Some(number) = open else { return Solution::Acyclic(order) };
    let first = usize::from(!choices[number].arcs[0].iter().take(1).all(runs_forwards));
    for order in [first, 1 - first] {
        let Some(left) = guesses.checked_sub(1) else { return Solution::Undecided };
        *guesses = left;
        let mut next = state.clone();
        next.make(choices, number, order);
        match search(count, choices, next, guesses, budget) {
            Solution::Cyclic(_) => {}
            decided => return decided,
        }
    }
    Solution::Cyclic(Reason::Guesses)
}

/// Makes every choice that has only one possible order. Returns the place of each node in an order that all arcs keep.
fn propagate(
    count: usize,
    choices: &[Choice],
    state: &mut State,
    budget: &Budget<'_>,
) -> Result<Vec<u32>, Solution> {
    loop {
        budget.spend((count / 64 + 1) * state.arcs.len() + choices.len()).map_err(|_| Solution::Undecided)?;
        let Some(order) = sorted(count, &state.arcs) else {
            return Err(Solution::Cyclic(Reason::Arcs(std::mem::take(&mut state.arcs))));
        };
        let reachability = Reachability::new(count, &state.arcs, &order);
        let known = state.arcs.len();
        for (number, choice) in choices.iter().enumerate() {
            if state.made[number].is_some() {
                continue;
            }
            let can_be =
                |order: usize| choice.arcs[order].iter().all(|(from, to)| !reachability.reaches(*to, *from));
            match [can_be(0), can_be(1)] {
                [true, true] => {}
                [false, false] => {
                    state.arcs.truncate(known);
                    let arcs = std::mem::take(&mut state.arcs);
                    return Err(Solution::Cyclic(Reason::Choice(number, arcs)));
                }
                [first, _] => state.make(choices, number, usize::from(!first)),
            }
        }
        if state.arcs.len() == known {
            return Ok(positions_in(&order));
        }
    }
}

/// The place of each node in an order that all arcs keep. `None` if there is a cycle.
pub(crate) fn positions(count: usize, arcs: &[Arc]) -> Option<Vec<u32>> {
    sorted(count, arcs).map(|order| positions_in(&order))
}

/// The place of each node in `order`.
pub(crate) fn positions_in(order: &[u32]) -> Vec<u32> {
    let mut positions = vec![0; order.len()];
    (0..).zip(order).for_each(|(position, node)| positions[*node as usize] = position);
    positions
}

/// The nodes in an order that all arcs keep, those with low numbers early. `None` if there is a cycle.
pub(crate) fn sorted(count: usize, arcs: &[Arc]) -> Option<Vec<u32>> {
    let (from, targets) = by_source(count, arcs.iter().copied());
    let mut waiting = vec![0_u32; count];
    arcs.iter().for_each(|(_, to)| waiting[*to as usize] += 1);
    let mut ready: BinaryHeap<Reverse<u32>> =
        (0..id(count)).filter(|node| waiting[*node as usize] == 0).map(Reverse).collect();
    let mut order = Vec::with_capacity(count);
    while let Some(Reverse(node)) = ready.pop() {
        order.push(node);
        for target in &targets[from[node as usize]..from[node as usize + 1]] {
            waiting[*target as usize] -= 1;
            if waiting[*target as usize] == 0 {
                ready.push(Reverse(*target));
            }
        }
    }
    (order.len() == count).then_some(order)
}

/// The targets of all arcs, by their source, and where those of each source begin.
pub(crate) fn by_source(
    count: usize,
    arcs: impl ExactSizeIterator<Item = Arc> + Clone,
) -> (Vec<usize>, Vec<u32>) {
    let mut from = vec![0; count + 2];
    arcs.clone().for_each(|(source, _)| from[source as usize + 2] += 1);
    for node in 2..from.len() {
        from[node] += from[node - 1];
    }
    let mut targets = vec![0; arcs.len()];
    for (source, target) in arcs {
        let next = &mut from[source as usize + 1];
        targets[*next] = target;
        *next += 1;
    }
    (from, targets)
}

/// Which nodes lead to which, a bit each.
struct Reachability {
    bits: Vec<u64>,
    width: usize,
}

impl Reachability {
    fn new(count: usize, arcs: &[Arc], order: &[u32]) -> Self {
        let width = count.div_ceil(64);
        let mut reachability = Self { bits: vec![0; width * count], width };
        let (from, targets) = by_source(count, arcs.iter().copied());
        for node in order.iter().rev().map(|node| *node as usize) {
            reachability.bits[node * width + node / 64] |= 1 << (node % 64);
            for target in &targets[from[node]..from[node + 1]] {
                reachability.add(node, *target as usize);
            }
        }
        reachability
    }

    /// `node` also leads to everything that `target` leads to.
    fn add(&mut self, node: usize, target: usize) {
        let width = self.width;
        let [node, target] = [node, target].map(|position| position * width..(position + 1) * width);
        let [one, other] = self.bits.get_disjoint_mut([node, target]).expect("they are different nodes");
        one.iter_mut().zip(other).for_each(|(one, other)| *one |= *other);
    }

    fn reaches(&self, from: u32, to: u32) -> bool {
        let (from, to) = (from as usize, to as usize);
        self.bits[from * self.width + to / 64] >> (to % 64) & 1 == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choice(one: &[Arc], other: &[Arc]) -> Choice {
        Choice { arcs: [one.to_vec(), other.to_vec()] }
    }

    #[test]
    fn two_impossible_orders_are_the_reason() {
        let choices = [choice(&[(0, 1)], &[(1, 0)]), choice(&[(1, 2)], &[(2, 1)])];
        assert_eq!(
            solve(3, &[(2, 0), (0, 1)], &choices, &Budget::until(&|| true)),
            Solution::Acyclic(vec![1, 2, 0])
        );
        let same = [choice(&[(1, 0)], &[(1, 0)])];
        assert_eq!(
            solve(2, &[(0, 1)], &same, &Budget::until(&|| true)),
            Solution::Cyclic(Reason::Choice(0, vec![(0, 1)]))
        );
    }

    #[test]
    fn random_graphs_are_decided_as_by_trying_everything() {
        let mut rng = fastrand::Rng::with_seed(7);
        for _ in 0..3_000 {
            let count = rng.usize(2..7);
            let mut arcs = |most: usize| {
                let arcs = (0..most).map(|_| (rng.u32(0..count as u32), rng.u32(0..count as u32)));
                arcs.filter(|(from, to)| from != to).collect::<Vec<_>>()
            };
            let known = arcs(3);
            let choices: Vec<Choice> = (0..4).map(|_| Choice { arcs: [arcs(2), arcs(2)] }).collect();
            let all = |made: usize| {
                let made =
                    choices.iter().enumerate().flat_map(|(number, choice)| &choice.arcs[made >> number & 1]);
                known.iter().chain(made).copied().collect::<Vec<Arc>>()
            };
            let expected = (0..1 << choices.len()).any(|made| sorted(count, &all(made)).is_some());
            match solve(count, &known, &choices, &Budget::until(&|| true)) {
                Solution::Acyclic(positions) => {
                    let is_kept = |arcs: &Vec<Arc>| {
                        arcs.iter().all(|(from, to)| positions[*from as usize] < positions[*to as usize])
                    };
                    let is_some_kept = |choice: &Choice| choice.arcs.iter().any(is_kept);
                    assert!(is_kept(&known) && choices.iter().all(is_some_kept), "{known:?} {choices:?}");
                }
                answer => {
                    assert!(!expected && answer != Solution::Undecided, "{known:?} {choices:?} {answer:?}")
                }
            }
        }
    }
}
