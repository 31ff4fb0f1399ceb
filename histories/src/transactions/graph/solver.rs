//! Decides whether a polygraph is acyclic: whether some choice of arcs leaves the graph without a cycle.
//!
//! Propagation makes every choice that has only one acyclic option, which usually decides everything. Backtracking handles the rest.

use crate::transactions::budget::Budget;
use crate::transactions::graph::adjacency::{Adjacency, Arc};
use crate::transactions::graph::topological::{positions_in, sorted};
use crate::transactions::history::id;

/// The arcs of both orders of two writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Choice {
    pub(crate) arcs: [Vec<Arc>; 2],
}

/// The solver's result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Solution {
    /// Some choices leave no cycle. Holds the position of each node in a topological order.
    Acyclic(Vec<u32>),
    /// There is always a cycle.
    Cyclic(Reason),
    /// It would take too long, or too much memory.
    Undecided,
}

/// Why there is always a cycle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Reason {
    /// Given these arcs, both options of this choice close a cycle.
    Choice(usize, Vec<Arc>),
    /// These arcs are forced, and contain a cycle.
    Arcs(Vec<Arc>),
    /// Every branch of the search ended in a cycle.
    Guesses,
}

/// The memory limit of the reachability matrix, in bytes.
const TABLE_BYTES_MAX: usize = 256 << 20;

/// The maximum number of branches.
const GUESSES_MAX: usize = 2_000;

/// Each branch recomputes the reachability matrix. This limits the words processed by all of them, to a few seconds of work.
const WORDS_MAX: usize = 1 << 30;

/// Solves the polygraph with `count` nodes, the known `arcs` and these `choices`. Nodes with lower numbers are tried first.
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
    let runs_forwards = |arc: &Arc| order[arc.from as usize] < order[arc.to as usize];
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

/// Makes every forced choice, to a fixed point. Returns the position of each node in a topological order.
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
                |order: usize| choice.arcs[order].iter().all(|arc| !reachability.reaches(arc.to, arc.from));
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

/// The transitive closure, as a bit matrix.
struct Reachability {
    bits: Vec<u64>,
    width: usize,
}

impl Reachability {
    fn new(count: usize, arcs: &[Arc], order: &[u32]) -> Self {
        let width = count.div_ceil(64);
        let mut reachability = Self { bits: vec![0; width * count], width };
        let adjacency = Adjacency::new(count, arcs.iter().copied());
        for node in order.iter().rev().map(|node| *node as usize) {
            reachability.bits[node * width + node / 64] |= 1 << (node % 64);
            for target in adjacency.successors(id(node)) {
                reachability.add(node, *target as usize);
            }
        }
        reachability
    }

    /// `node` also reaches everything that `target` reaches.
    fn add(&mut self, node: usize, target: usize) {
        let width = self.width;
        let [node, target] = [node, target].map(|position| position * width..(position + 1) * width);
        let [one, other] = self.bits.get_disjoint_mut([node, target]).expect("they are different nodes");
        one.iter_mut().zip(other).for_each(|(one, other)| *one |= *other);
    }

    fn reaches(&self, from: u32, to: u32) -> bool {
        let from = from as usize;
        let to = to as usize;
        self.bits[from * self.width + to / 64] >> (to % 64) & 1 == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choice(one: Arc, other: Arc) -> Choice {
        Choice { arcs: [vec![one], vec![other]] }
    }

    #[test]
    fn two_impossible_orders_are_the_reason() {
        let choices = [choice(Arc::new(0, 1), Arc::new(1, 0)), choice(Arc::new(1, 2), Arc::new(2, 1))];
        assert_eq!(
            solve(3, &[Arc::new(2, 0), Arc::new(0, 1)], &choices, &Budget::until(&|| true)),
            Solution::Acyclic(vec![1, 2, 0])
        );
        let same = [choice(Arc::new(1, 0), Arc::new(1, 0))];
        assert_eq!(
            solve(2, &[Arc::new(0, 1)], &same, &Budget::until(&|| true)),
            Solution::Cyclic(Reason::Choice(0, vec![Arc::new(0, 1)]))
        );
    }

    #[test]
    fn random_graphs_are_decided_as_by_trying_everything() {
        let mut rng = fastrand::Rng::with_seed(7);
        for _ in 0..3_000 {
            let count = rng.usize(2..7);
            let mut arcs = |most: usize| {
                let arcs = (0..most).map(|_| Arc::new(rng.u32(0..count as u32), rng.u32(0..count as u32)));
                arcs.filter(|arc| arc.from != arc.to).collect::<Vec<_>>()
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
                        arcs.iter().all(|arc| positions[arc.from as usize] < positions[arc.to as usize])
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
