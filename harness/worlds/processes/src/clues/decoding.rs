//! Decodes the packets of a run with what its system knows about them.

use std::ops::RangeInclusive;

use contract::ProcessSystem;
use contract::message::Framed;
use record::Moment;
use record::fault::FaultRecord;
use record::message::{HELLO, REQUEST, RESPONSE, Route};
use report::Run;
use serde_json::Value;
use traffic::{Capture, Decoded, Decoding, KnownMessage, KnownProtocol, Schema};

/// In a real run, a node may live this long after its crash was recorded.
const CRASH_DELAY_NS_MAX: i64 = 5_000_000;

struct OfSystem<'a>(&'a dyn ProcessSystem);

/// The messages that were sent in `period`. What only the kernel of a crashed node has got has not arrived.
pub(super) fn messages(
    capture: &Capture<'_>,
    system: &dyn ProcessSystem,
    run: &Run,
    period: RangeInclusive<Moment>,
) -> Vec<Decoded> {
    let files = system.proto_files();
    // A file with an error was refused when the manifest was read.
    let schema =
        &Schema::parse(files.iter().map(|(name, text)| (name.as_str(), text.as_str()))).unwrap_or_default();
    let mut messages = capture.messages(Decoding { known: &OfSystem(system), schema, periods: &[period] });
    let crashes = Vec::from_iter(
        run.results.applied_faults().filter(|fault| fault.is_kill() || fault.ends_with_power_loss()),
    );
    for message in messages.iter_mut().filter(|message| !message.bytes.is_empty()) {
        if crashes.iter().any(|crash| has_ended_receiver(crash, message)) {
            message.arrived = None;
        }
    }
    messages
}

fn has_ended_receiver(crash: &FaultRecord, message: &Decoded) -> bool {
    // A fault of a disk ends with its crash.
    let at = if crash.effects().is_down() { crash.begin() } else { crash.end() };
    let is_after = |arrived: Moment| at.plus(CRASH_DELAY_NS_MAX) < arrived;
    let is_of_old_process =
        message.channel.opened < at || message.channel.opened.plus(CRASH_DELAY_NS_MAX) < crash.end();
    crash.hits(message.to.as_str()) && message.arrived.is_some_and(is_after) && is_of_old_process
}

impl KnownProtocol for OfSystem<'_> {
    fn message(&self, bytes: &[u8], route: Route) -> Option<KnownMessage> {
        let Framed { kind, bytes: length } = self.0.framed(bytes)?;
        // A built-in system has names only for the messages between its nodes.
        let is_own_name = matches!(kind, std::borrow::Cow::Owned(_));
        let kind = match route {
            Route::FromClient if !is_own_name && kind != HELLO => REQUEST.to_owned(),
            Route::ToClient if !is_own_name => RESPONSE.to_owned(),
            Route::FromClient | Route::ToClient | Route::BetweenNodes => kind.into_owned(),
        };
        Some(KnownMessage { kind, length })
    }

    fn content(&self, bytes: &[u8], route: Route) -> Option<Value> {
        self.0.message_content(bytes, route)
    }
}
