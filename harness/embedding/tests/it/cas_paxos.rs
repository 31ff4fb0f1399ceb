//! CASPaxos (Rystsov, 2018) with well-known mistakes. It has no leader: each node proposes the requests that it receives.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tribunal_test::{ClientTable, Io, NodeId, Protocol, Request};

use crate::cell::CellOp;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mistake {
    PromiseNotStored,
    AcceptLeavesPromise,
    TakesLastReply,
    CountsDuplicateVotes,
    CountsOldVotes,
    AcknowledgesBeforeStoring,
    ReadsWithoutAccept,
    ForgetsAcceptedBallot,
    IgnoresOwnVoteFailure,
    BallotWithoutNode,
    AcceptNotStored,
    PromisesBeforeStoring,
    AcceptIgnoresPromise,
    CountsOldAcknowledgements,
    HalfIsMajority,
}

pub(crate) struct CasPaxos {
    mistake: Option<Mistake>,
    acceptor: Acceptor,
    waiting: Vec<Request<CellOp>>,
    round: Option<Round>,
    highest_seen: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Ballot(u64, Option<NodeId>);

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Value {
    cell: u64,
    clients: ClientTable<u64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Acceptor {
    promised: Ballot,
    accepted: Ballot,
    value: Value,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Message {
    Prepare(Ballot),
    Promise { ballot: Ballot, accepted: Ballot, value: Value },
    Accept(Ballot, Value),
    Accepted(Ballot),
    Rejected { promised: Ballot },
}

struct Round {
    ballot: Ballot,
    votes: Vec<NodeId>,
    phase: Phase,
}

enum Phase {
    Prepare { accepted: Ballot, value: Value },
    Accept { answers: Vec<(Request<CellOp>, u64)> },
}

impl Mistake {
    pub(crate) const ALL: [Self; 15] = [
        Self::PromiseNotStored,
        Self::AcceptLeavesPromise,
        Self::TakesLastReply,
        Self::CountsDuplicateVotes,
        Self::CountsOldVotes,
        Self::AcknowledgesBeforeStoring,
        Self::ReadsWithoutAccept,
        Self::ForgetsAcceptedBallot,
        Self::IgnoresOwnVoteFailure,
        Self::BallotWithoutNode,
        Self::AcceptNotStored,
        Self::PromisesBeforeStoring,
        Self::AcceptIgnoresPromise,
        Self::CountsOldAcknowledgements,
        Self::HalfIsMajority,
    ];
}

impl CasPaxos {
    pub(crate) fn new(mistake: Option<Mistake>, mut records: Vec<Acceptor>) -> Self {
        let mut acceptor = records.pop().unwrap_or_default();
        if mistake == Some(Mistake::ForgetsAcceptedBallot) {
            acceptor.accepted = Ballot::default();
        }
        Self { mistake, acceptor, waiting: Vec::new(), round: None, highest_seen: 0 }
    }

    fn makes(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    fn propose(&mut self, io: &mut Io<'_, Self, CellOp>) {
        self.round = None;
        if self.waiting.is_empty() {
            return;
        }
        self.highest_seen = self.highest_seen.max(self.acceptor.promised.0) + 1;
        let proposer = (!self.makes(Mistake::BallotWithoutNode)).then_some(io.me());
        let ballot = Ballot(self.highest_seen, proposer);
        let phase = Phase::Prepare { accepted: Ballot::default(), value: Value::default() };
        self.round = Some(Round { ballot, votes: Vec::new(), phase });
        let timeout = io.random(Duration::from_millis(150), Duration::from_millis(400));
        io.arm((), timeout);
        self.send_to_all(Message::Prepare(ballot), io);
    }

    /// Its own acceptor comes first, so that a ballot is stored before another node hears of it.
    fn send_to_all(&mut self, message: Message, io: &mut Io<'_, Self, CellOp>) {
        self.on_message(io.me(), message.clone(), io);
        io.broadcast(&message);
    }

    fn reply(&mut self, to: NodeId, message: Message, io: &mut Io<'_, Self, CellOp>) {
        if to == io.me() { self.on_message(to, message, io) } else { io.send(to, message) }
    }

    fn on_prepare(&mut self, from: NodeId, ballot: Ballot, io: &mut Io<'_, Self, CellOp>) {
        self.acceptor.promised = ballot;
        let Acceptor { accepted, value, .. } = self.acceptor.clone();
        let promise = Message::Promise { ballot, accepted, value };
        if self.makes(Mistake::PromisesBeforeStoring) && from != io.me() {
            io.send(from, promise);
            return io.replace_records(vec![self.acceptor.clone()]);
        }
        if !self.makes(Mistake::PromiseNotStored) || from == io.me() {
            io.replace_records(vec![self.acceptor.clone()]);
        }
        self.reply(from, promise, io);
    }

    fn on_accept(&mut self, from: NodeId, ballot: Ballot, value: Value, io: &mut Io<'_, Self, CellOp>) {
        let mut promised = self.acceptor.promised;
        if !self.makes(Mistake::AcceptLeavesPromise) {
            promised = promised.max(ballot);
        }
        self.acceptor = Acceptor { promised, accepted: ballot, value };
        if self.makes(Mistake::AcknowledgesBeforeStoring) && from != io.me() {
            io.send(from, Message::Accepted(ballot));
            return io.replace_records(vec![self.acceptor.clone()]);
        }
        if !self.makes(Mistake::AcceptNotStored) || from == io.me() {
            io.replace_records(vec![self.acceptor.clone()]);
        }
        self.reply(from, Message::Accepted(ballot), io);
    }

    fn on_promise(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        theirs: (Ballot, Value),
        io: &mut Io<'_, Self, CellOp>,
    ) {
        let mistake = self.mistake;
        let Some(round) = &mut self.round else { return };
        let Phase::Prepare { accepted, value } = &mut round.phase else { return };
        if ballot != round.ballot && mistake != Some(Mistake::CountsOldVotes) {
            return;
        }
        if *accepted <= theirs.0 || mistake == Some(Mistake::TakesLastReply) {
            (*accepted, *value) = theirs;
        }
        let value = value.clone();
        if self.has_majority_with(from, io) {
            self.begin_accept(value, io);
        }
    }

    fn begin_accept(&mut self, mut value: Value, io: &mut Io<'_, Self, CellOp>) {
        let mut answers = Vec::new();
        self.waiting.retain(|request| {
            let answer = value.clients.apply(request, |op| op.apply(&mut value.cell));
            answers.extend(answer.map(|answer| (request.clone(), answer)));
            answer.is_some()
        });
        if self.makes(Mistake::ReadsWithoutAccept)
            && self.waiting.iter().all(|request| request.op == CellOp::Read)
        {
            return self.finish(answers, io);
        }
        let ballot = self.round.as_ref().expect("a majority has promised").ballot;
        let votes = if self.makes(Mistake::IgnoresOwnVoteFailure) { vec![io.me()] } else { Vec::new() };
        self.round = Some(Round { ballot, votes, phase: Phase::Accept { answers } });
        self.send_to_all(Message::Accept(ballot, value), io);
    }

    fn on_accepted(&mut self, from: NodeId, ballot: Ballot, io: &mut Io<'_, Self, CellOp>) {
        let Some(Round { ballot: own, phase: Phase::Accept { answers }, .. }) = &self.round else { return };
        if ballot != *own && !self.makes(Mistake::CountsOldAcknowledgements) {
            return;
        }
        let answers = answers.clone();
        if self.has_majority_with(from, io) {
            self.finish(answers, io);
        }
    }

    fn has_majority_with(&mut self, voter: NodeId, io: &Io<'_, Self, CellOp>) -> bool {
        let counts_twice = self.makes(Mistake::CountsDuplicateVotes);
        let quorum =
            if self.makes(Mistake::HalfIsMajority) { io.nodes().len().div_ceil(2) } else { io.majority() };
        let votes = &mut self.round.as_mut().expect("votes belong to a round").votes;
        if counts_twice || !votes.contains(&voter) {
            votes.push(voter);
        }
        quorum <= votes.len()
    }

    fn finish(&mut self, answers: Vec<(Request<CellOp>, u64)>, io: &mut Io<'_, Self, CellOp>) {
        for (request, answer) in answers {
            io.answer(&request, answer);
            self.waiting.retain(|waiting| *waiting != request);
        }
        self.propose(io);
    }
}

impl Protocol<CellOp> for CasPaxos {
    type Message = Message;
    type Record = Acceptor;
    type Timer = ();

    const NAME: &'static str = "cas-paxos";

    fn start(records: Vec<Acceptor>, _: &mut Io<'_, Self, CellOp>) -> Self {
        Self::new(None, records)
    }

    fn on_request(&mut self, request: Request<CellOp>, io: &mut Io<'_, Self, CellOp>) {
        if !self.waiting.contains(&request) {
            self.waiting.push(request);
        }
        if self.round.is_none() {
            self.propose(io);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self, CellOp>) {
        let promised = self.acceptor.promised;
        match message {
            Message::Accept(ballot, value)
                if self.makes(Mistake::AcceptIgnoresPromise) && self.acceptor.accepted <= ballot =>
            {
                self.on_accept(from, ballot, value, io);
            }
            Message::Prepare(ballot) | Message::Accept(ballot, _) if ballot < promised => {
                self.reply(from, Message::Rejected { promised }, io);
            }
            Message::Prepare(ballot) => self.on_prepare(from, ballot, io),
            Message::Accept(ballot, value) => self.on_accept(from, ballot, value, io),
            Message::Promise { ballot, accepted, value } => {
                self.on_promise(from, ballot, (accepted, value), io)
            }
            Message::Accepted(ballot) => self.on_accepted(from, ballot, io),
            Message::Rejected { promised } => self.highest_seen = self.highest_seen.max(promised.0),
        }
    }

    fn on_timeout(&mut self, (): (), io: &mut Io<'_, Self, CellOp>) {
        self.propose(io);
    }
}
