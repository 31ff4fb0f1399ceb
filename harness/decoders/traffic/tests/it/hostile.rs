//! A system on trial may send anything.

use prost::Message;
use traffic::{Needle, Schema};

use crate::protocols::{Example, examples, schema};
use crate::wire::{conversation, decode};

const MUTATIONS: u64 = 150;

fn check(of_client: &[u8], of_server: &[u8], size: usize, schema: &Schema) {
    let needle = Needle { value: "14".to_owned(), key: Some("k1".to_owned()), ..Needle::default() };
    let messages = decode(conversation(of_client, of_server, size), schema);
    let decoded_bytes: usize = messages.iter().map(|message| message.bytes.len()).sum();
    assert!(decoded_bytes <= 2 * (of_client.len() + of_server.len()));
    for message in messages {
        assert!(!format!("{}{}", message.kind, message.text).contains(char::is_control), "{message:?}");
        assert!(!message.carries(&needle) || !message.bytes.is_empty());
    }
}

#[test]
fn damaged_conversations_give_printable_messages() {
    let schema = schema();
    for seed in 0..MUTATIONS {
        let mut rng = fastrand::Rng::with_seed(seed);
        for Example { mut of_client, mut of_server } in examples() {
            for bytes in [&mut of_client, &mut of_server].into_iter().filter(|bytes| !bytes.is_empty()) {
                let position = rng.usize(..bytes.len());
                match rng.u8(..3) {
                    0 => bytes[position] = rng.u8(..),
                    1 => bytes.truncate(position),
                    _ => drop(bytes.drain(..position)),
                }
            }
            check(&of_client, &of_server, rng.usize(1..200), &schema);
        }
    }
}

#[test]
fn deep_nesting_ends_at_a_limit() {
    let mut protobuf = b"x".to_vec();
    for _ in 0..2_000 {
        // The bytes become the only field of a message.
        protobuf = protobuf.encode_to_vec();
    }
    for bytes in [b"[".repeat(20_000), b"*1\r\n".repeat(5_000), vec![0x91; 20_000], protobuf] {
        check(&bytes, &bytes, 60_000, &schema());
    }
}
