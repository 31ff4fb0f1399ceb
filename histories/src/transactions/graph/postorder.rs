//! An iterative depth-first search that finishes every node after its neighbours, and stops at the first cycle.

/// A search that can be continued from several roots.
pub(crate) struct Postorder {
    states: Vec<State>,
    frames: Vec<Frame>,
    /// The neighbours that all frames have yet to visit.
    pending: Vec<u32>,
}

/// Collects the neighbours of the node that is being entered. Finished nodes are left out.
pub(crate) struct Neighbours<'a> {
    states: &'a [State],
    pending: &'a mut Vec<u32>,
}

/// No topological order exists.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cyclic;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Unvisited,
    OnStack,
    Finished,
}

#[derive(Debug, Clone, Copy)]
struct Frame {
    node: u32,
    /// Where this node's part of `pending` starts.
    pending_start: usize,
}

impl Postorder {
    pub(crate) fn new(node_count: usize) -> Self {
        Self { states: vec![State::Unvisited; node_count], frames: Vec::new(), pending: Vec::new() }
    }

    /// Visits all unvisited nodes that `root` reaches. `enter` lists a node's neighbours, and `finish` receives the nodes in postorder.
    #[inline]
    pub(crate) fn visit(
        &mut self,
        root: u32,
        mut enter: impl FnMut(u32, &mut Neighbours<'_>) -> Result<(), Cyclic>,
        mut finish: impl FnMut(u32),
    ) -> Result<(), Cyclic> {
        let Self { states, frames, pending } = self;
        let mut next = (states[root as usize] == State::Unvisited).then_some(root);
        loop {
            if let Some(node) = next {
                next = None;
                states[node as usize] = State::OnStack;
                frames.push(Frame { node, pending_start: pending.len() });
                enter(node, &mut Neighbours { states, pending })?;
            }
            let Some(&frame) = frames.last() else { return Ok(()) };
            if frame.pending_start < pending.len() {
                let neighbour = pending.pop().expect("the frame has neighbours left");
                match states[neighbour as usize] {
                    State::Unvisited => next = Some(neighbour),
                    State::OnStack => return Err(Cyclic),
                    State::Finished => {}
                }
                continue;
            }
            frames.pop();
            states[frame.node as usize] = State::Finished;
            finish(frame.node);
        }
    }
}

impl Neighbours<'_> {
    #[inline]
    pub(crate) fn push(&mut self, node: u32) {
        if self.states[node as usize] != State::Finished {
            self.pending.push(node);
        }
    }

    /// Adds the nodes that `append` appends. They are filtered afterwards without branches, so that the lookups of their states can overlap.
    #[inline]
    pub(crate) fn push_all(&mut self, append: impl FnOnce(&mut Vec<u32>)) {
        let start = self.pending.len();
        append(self.pending);
        let mut kept = start;
        for position in start..self.pending.len() {
            let node = self.pending[position];
            self.pending[kept] = node;
            kept += usize::from(self.states[node as usize] != State::Finished);
        }
        self.pending.truncate(kept);
    }
}
