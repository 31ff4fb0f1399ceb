//! Checks the invariants of a user's protocol, and writes its effects to the transcript.

use std::fmt::Debug;

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::group::{Refusal, Response};
use replication::{Effect, NodeId};
use simulator::builtin::{Activity, Inspector};

use crate::connections::Segment;
use crate::event::Event;
use crate::hosted::Hosted;
use crate::operation::Operation;
use crate::panics;
use crate::protocol::{Nodes, Protocol};
use crate::transcript::{Kind, Transcript, limited};
use crate::wire::Content;

#[derive(Debug)]
pub(crate) struct ProtocolInspector {
    transcript: Option<Transcript>,
    findings: Findings,
}

impl ProtocolInspector {
    pub(crate) fn new(transcript: Option<Transcript>) -> Self {
        Self { transcript, findings: Findings::default() }
    }
}

impl<P: Protocol<O>, O: Operation> Inspector<Hosted<P, O>> for ProtocolInspector {
    fn wants_activity(&self) -> bool {
        self.transcript.is_some()
    }

    fn note(&mut self, t: u64, node: NodeId, activity: Activity<'_, Hosted<P, O>>) {
        let Some(transcript) = &self.transcript else { return };
        transcript.move_to(t, node);
        match activity {
            Activity::Steps => {}
            Activity::Performs(effect) => {
                if let Some(text) = describe(effect) {
                    transcript.add_effect(node, Kind::Effect, text);
                }
            }
            Activity::Appends(record) => transcript.add_effect(node, Kind::Record, describe_append(record)),
            Activity::Replaces(records) => {
                transcript.add_effect(node, Kind::Record, describe_replacement(records))
            }
            Activity::Withholds(effect) => {
                if let Some(text) = describe(effect) {
                    transcript.withhold(node, text);
                }
            }
            Activity::Crashes { pending, lost_writes } => {
                transcript.add_crash(node, pending.iter().find_map(describe), lost_writes);
            }
        }
    }

    fn check<'a>(&mut self, t: u64, node: NodeId, replicas: &dyn Fn() -> Vec<(NodeId, &'a Hosted<P, O>)>)
    where
        Hosted<P, O>: 'a,
    {
        // A broken invariant usually stays broken.
        if !self.findings.is_empty() {
            return;
        }
        let protocols =
            || replicas().into_iter().filter_map(|(node, hosted)| Some((node, hosted.protocol()?))).collect();
        if let Err(violation) = panics::catch(|| P::check_invariants(&Nodes(&protocols))).flatten() {
            let sentence =
                limited(format_args!("an invariant was broken after a step of {node}: {violation}"));
            self.findings.add_involving(t, AnomalyKind::FailedAssertion, [node], sentence);
        }
    }

    fn findings(&self) -> &Findings {
        &self.findings
    }
}

/// `None` for what the protocol has not asked for, and for timers.
fn describe<P: Protocol<O>, O: Operation>(effect: &Effect<Hosted<P, O>>) -> Option<String> {
    Some(match effect {
        Effect::Send { to, message } => match &message.content {
            Content::Plain(message)
            | Content::Extended(Segment::Data { message: Some(message), is_retransmission: false, .. }) => {
                limited(format_args!("sends to {to}: {message:?}"))
            }
            Content::Extended(_) => return None,
        },
        Effect::Reply { to, response: Response::Answered { number, answer } } => {
            limited(format_args!("answers request {} of client {}: {answer:?}", number.0, to.0))
        }
        Effect::Reply {
            to,
            response: Response::Refused { number, refusal: Refusal::Redirect { leader: Some(leader) } },
        } => {
            format!("redirects request {} of client {} to {leader}", number.0, to.0)
        }
        Effect::Reply { to, response } => {
            format!("refuses request {} of client {}", response.number().0, to.0)
        }
        Effect::Persist(record) => describe_append(record),
        Effect::Compact(records) => describe_replacement(records),
        Effect::Observe(Event::BecamePrimary) => "leads".to_owned(),
        Effect::Observe(Event::LostPrimary) => "no longer leads".to_owned(),
        Effect::Observe(Event::Said(text)) => limited(format_args!("logs: {text}")),
        Effect::Observe(Event::Decided { subject, value }) => {
            limited(format_args!("decides {subject}: {value}"))
        }
        Effect::Observe(Event::Members { epoch, members }) => {
            format!("has the members {members:?} of epoch {epoch}")
        }
        Effect::Observe(Event::Started | Event::Ready) | Effect::Arm { .. } | Effect::Disarm(_) => {
            return None;
        }
    })
}

fn describe_append(record: &impl Debug) -> String {
    limited(format_args!("stores {record:?}"))
}

fn describe_replacement(records: &[impl Debug]) -> String {
    limited(format_args!("replaces its records with {records:?}"))
}
