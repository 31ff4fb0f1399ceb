//! Any bytes as both directions of a connection, which `|||` separates: they are decoded without a panic, and to printable text.

#![no_main]

#[path = "../../tests/it/wire.rs"]
mod wire;

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use traffic::{Needle, Schema};

const PROTO: &str = "syntax = 'proto3'; service S { rpc M(A) returns (A); } enum E { X = 0; }
    message A { A inner = 1; bytes data = 2; repeated uint64 numbers = 3; E kind = 4; double share = 5; }";

static SCHEMA: LazyLock<Schema> = LazyLock::new(|| Schema::parse([("a.proto", PROTO)]).expect("it is well formed"));

fuzz_target!(|bytes: &[u8]| {
    let (of_client, rest) = bytes.split_at(bytes.windows(3).position(|three| three == b"|||").unwrap_or(bytes.len()));
    let packets = wire::conversation(of_client, rest.get(3..).unwrap_or_default(), 200);
    let messages = wire::decode(packets, &SCHEMA);
    assert!(wire::lines(&messages).iter().all(|line| !line.contains(char::is_control)));
    let needle = Needle { value: "14".to_owned(), key: Some("k1".to_owned()), ..Needle::default() };
    for message in messages {
        std::hint::black_box((message.carries(&needle), message.record()));
    }
});
