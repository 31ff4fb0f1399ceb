//! What the adapters of the built-in systems share.

use std::fmt::Display;
use std::io;
use std::str::FromStr;

/// A simulated node takes a snapshot when its log is this many times as large as one state transfer. It is small, so that short runs take
/// snapshots, too.
pub(super) const SIMULATED_KEPT_TRANSFERS: usize = 16;

/// Parses the value of an option.
pub(super) fn parse<T: FromStr<Err: Display>>(option: &Option<String>) -> io::Result<Option<T>> {
    option.as_deref().map(str::parse).transpose().map_err(|error: T::Err| io::Error::other(error.to_string()))
}

#[cfg(test)]
mod tests {
    use contract::{Framed, ProcessSystem};
    use record::message::HELLO;
    use replication::NodeId;
    use replication::codec::{self, Hello, Initiator, Position};
    use systems::pb::{Message, ViewNumber};

    use crate::pb::Pb;
    use real_world::builtin::Builtin;

    #[test]
    fn messages_on_a_connection_are_known_by_name() {
        let message = codec::encode(&Message::Synchronised { view: ViewNumber(3) }, Position::WIRE).unwrap();
        let found = Framed { kind: "Synchronised".into(), bytes: message.len() };
        assert_eq!(Builtin(Pb).framed(&message), Some(found.clone()));
        assert_eq!(
            Builtin(Pb).framed(&message[..message.len() - 1]),
            Some(found),
            "the end was not recorded"
        );
        let hello = Hello { from: Initiator::Node(NodeId::replica(1)) }.encode();
        assert_eq!(Builtin(Pb).framed(&hello), Some(Framed { kind: HELLO.into(), bytes: hello.len() }));
        assert_eq!(Builtin(Pb).framed(b"GET / HTTP/1.1"), None);
    }
}
