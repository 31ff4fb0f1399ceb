//! Each protocol, in whole messages and byte by byte.

use loona_hpack::Encoder;
use traffic::Schema;

use crate::wire::{conversation, decode, lines};

/// What Go encodes for a call of net/rpc with an interface, a map and zero values, and for a reply.
const NET_RPC: &str = "\
    2e7f030101075265717565737401ff80000102010d536572766963654d6574686f64010c000103536571010600000019ff80\
    0112526166742e417070656e64456e747269657301010042ff81030101044172677301ff8200010501045465726d01040001\
    04507265760104000107456e747269657301ff860001045365656e01ff880001024f6b01020000001bff850201010c5b5d6d\
    61696e2e456e74727901ff860001ff84000028ff8303010105456e74727901ff8400010201045465726d0104000107436f6d\
    6d616e6401100000001fff870401010f6d61705b737472696e675d75696e7401ff8800010c0106000037ff82010601010102\
    010601086d61696e2e507574ff890301010350757401ff8a00010201034b6579010c00010556616c7565010c0000002aff8a\
    0a01026b310103743134000001060106737472696e670c0600046e6f6f70000101026e31fe012c003aff8b03010108526573\
    706f6e736501ff8c000103010d536572766963654d6574686f64010c00010353657101060001054572726f72010c00000010\
    ff8c0109526166742e566f746501020003020001";

const PROTO: &str = r#"syntax = "proto3"; package raft; import "other.proto";
    service Raft { rpc Append(AppendRequest) returns (Ack); }
    message AppendRequest { enum Why { NEW = 0; RETRY = 1; } sint64 term = 1; repeated Entry entries = 2; Why why = 3; Other other = 4; }
    message Entry { string key = 1 [(gogoproto.nullable) = false]; oneof change { bytes value = 2; } map<string, Ack> acks = 3; }
    message Ack { bool success = 7; }"#;

pub(crate) struct Example {
    pub(crate) of_client: Vec<u8>,
    pub(crate) of_server: Vec<u8>,
}

pub(crate) fn schema() -> Schema {
    Schema::parse([("raft.proto", PROTO)]).expect("it is well formed")
}

pub(crate) fn examples() -> [Example; 8] {
    [http(), grpc(), net_rpc(), redis(), postgres(), framed_json(), message_pack(), framed_protobuf()]
}

fn check(Example { of_client, of_server }: &Example, schema: &Schema, expected: &[&str]) {
    for size in [1, 7, 60_000] {
        assert_eq!(
            lines(&decode(conversation(of_client, of_server, size), schema)),
            expected,
            "in packets of {size}"
        );
    }
}

fn example(of_client: impl Into<Vec<u8>>, of_server: impl Into<Vec<u8>>) -> Example {
    Example { of_client: of_client.into(), of_server: of_server.into() }
}

fn http() -> Example {
    example(
        "PUT /v1/kv/k1?op=a%20b&access_token=hunter2 HTTP/1.1\r\nAuthorization: Bearer hunter2\r\nContent-Length: 3\r\n\r\nt14\
         POST /raft HTTP/1.1\r\nContent-Length: 28\r\n\r\n{\"type\":\"Vote\",\"term\":[1,2]}",
        "HTTP/1.1 204 No Content\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{\"ok\"\r\n6\r\n:true}\r\n0\r\n\r\n",
    )
}

#[test]
fn http_has_its_route_as_its_kind_and_no_credentials() {
    let expected = [
        "PUT /v1/kv/*: path=/v1/kv/k1 op=\"a b\" access_token=<hidden> body=t14",
        "POST /raft Vote: term=[1, 2]",
        "PUT /v1/kv/* reply: status=204",
        "POST /raft reply: status=200 ok=true",
    ];
    check(&http(), &Schema::default(), &expected);
}

/// The fields 1 = 6, 2 = {1 = "k1", 2 = "t14"} and 3 = 1.
const APPEND_REQUEST: &[u8] = b"\x08\x06\x12\x09\x0a\x02k1\x12\x03t14\x18\x01";

/// The field 7 = 1.
const ACK: &[u8] = b"\x38\x01";

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    [&[0, 0, payload.len() as u8, kind, flags, 0, 0, 0, stream], payload].concat()
}

fn header(name: &str, value: &str) -> Vec<u8> {
    frame(1, 4, 1, &Encoder::new().encode([(name.as_bytes(), value.as_bytes())]))
}

fn prefixed(message: &[u8]) -> Vec<u8> {
    [&[0, 0, 0, 0, message.len() as u8], message].concat()
}

fn grpc() -> Example {
    let request = prefixed(APPEND_REQUEST);
    let of_client = [
        PREFACE.to_vec(),
        header(":path", "/raft.Raft/Append"),
        frame(0, 0, 1, &request[..9]),
        frame(0, 1, 1, &request[9..]),
    ];
    let of_server = [frame(4, 0, 0, &[]), frame(0, 0, 1, &prefixed(ACK)), header("grpc-status", "14")];
    example(of_client.concat(), of_server.concat())
}

#[test]
fn a_header_may_be_compressed_or_refer_to_that_of_an_earlier_call() {
    // It adds `:path` to the table, with a value from RFC 7541.
    let compressed = b"\x44\x89\x25\xa8\x49\xe9\x5b\xb8\xe8\xb4\xbf".as_slice();
    let mut of_client = PREFACE.to_vec();
    for (stream, block) in [(1, compressed), (3, b"\xbe"), (5, b"\xc1")] {
        of_client.extend([frame(1, 4, stream, block), frame(0, 1, stream, &prefixed(ACK))].concat());
    }
    check(
        &example(of_client, ""),
        &Schema::default(),
        &["custom-value: 7=1", "custom-value: 7=1", "HTTP/2: 7=1"],
    );
}

#[test]
fn grpc_has_numbers_or_the_names_of_its_schema() {
    let failure = "Raft/Append reply: grpc-status=14 error=null";
    check(
        &grpc(),
        &Schema::default(),
        &["Raft/Append: 1=6 2={1=k1 2=t14} 3=1", "Raft/Append reply: 7=1", failure],
    );
    let named = "Raft/Append: term=3 entries={key=k1 value=t14} why=RETRY";
    check(&grpc(), &schema(), &[named, "Raft/Append reply: success=true", failure]);
}

fn framed_protobuf() -> Example {
    example([&(APPEND_REQUEST.len() as u64).to_be_bytes(), APPEND_REQUEST].concat(), "")
}

#[test]
fn a_message_outside_grpc_gets_names_if_only_one_type_fits() {
    check(&framed_protobuf(), &Schema::default(), &["port 7000: 1=6 2={1=k1 2=t14} 3=1"]);
    check(&framed_protobuf(), &schema(), &["AppendRequest: term=3 entries={key=k1 value=t14} why=RETRY"]);
}

#[test]
fn an_error_in_a_schema_has_its_line() {
    let error = Schema::parse([("kv.proto", "\u{feff}syntax = 'proto3';\r\nmessage {")])
        .expect_err("a name is missing");
    assert!(error.to_string().starts_with("kv.proto:2: "), "{error}");
}

#[test]
fn a_schema_that_is_cut_off_within_a_declaration_is_refused() {
    let start = PROTO.find("message AppendRequest").expect("it is declared");
    let end = start + PROTO[start..].find('\n').expect("it has one line");
    for length in start + 1..end {
        assert!(Schema::parse([("raft.proto", &PROTO[..length])]).is_err(), "{}", &PROTO[..length]);
    }
}

fn net_rpc() -> Example {
    let bytes = hex::decode(NET_RPC).expect("it is hexadecimal");
    example(Vec::from_iter(b"CONNECT /_goRPC_ HTTP/1.0\n\n".iter().copied().chain(bytes)), "")
}

#[test]
fn net_rpc_has_the_names_of_its_types_also_after_http() {
    let call = "Raft.AppendEntries: Term=3 Prev=-1 Entries=[{Term=3 Command={Key=k1 Value=t14}}, {Term=3 Command=noop}] Seen={n1=300} Ok=false";
    check(&net_rpc(), &Schema::default(), &["CONNECT /_goRPC_:", call, "Raft.Vote reply: true"]);
}

fn redis() -> Example {
    example(
        "*2\r\n$4\r\nAUTH\r\n$7\r\nhunter2\r\n*3\r\n$5\r\nrpush\r\n$2\r\nk1\r\n$3\r\nt14\r\n",
        "+OK\r\n-MOVED 7 n3\r\n*2\r\n$3\r\nt13\r\n_\r\n*1\r\n$4\r\nPING\r\n",
    )
}

#[test]
fn redis_has_commands_in_both_directions_and_no_password() {
    let expected = [
        "AUTH: <hidden>",
        "RPUSH: k1 t14",
        "reply: OK",
        "reply: \"error: MOVED 7 n3\"",
        "reply: [t13, null]",
        "PING:",
    ];
    check(&redis(), &Schema::default(), &expected);
}

#[test]
fn a_reply_of_redis_hides_the_value_after_the_name_of_a_secret() {
    let reply = "*4\r\n$11\r\nrequirepass\r\n$7\r\nhunter2\r\n$5\r\ntoken\r\n$2\r\nt7\r\n";
    let expected = ["CONFIG: GET *", "reply: [requirepass, <hidden>, token, t7]"];
    check(&example("*3\r\n$6\r\nCONFIG\r\n$3\r\nGET\r\n$1\r\n*\r\n", reply), &Schema::default(), &expected);
}

fn postgres() -> Example {
    let message = |kind: &[u8], body: &[u8]| [kind, &(body.len() as u32 + 4).to_be_bytes(), body].concat();
    let of_client = [
        message(b"", &80_877_103_u32.to_be_bytes()),
        message(b"", b"\0\x03\0\0user\0kv\0\0"),
        message(b"p", b"hunter2\0"),
        message(b"Q", b"ALTER ROLE kv PASSWORD 'hunter2'\0"),
        message(b"B", b"\0\0\0\0\0\x02\0\0\0\x02k1\xff\xff\xff\xff\0\0"),
    ];
    let of_server = [
        b"N".to_vec(),
        message(b"R", b"\0\0\0\0"),
        message(b"D", b"\0\x01\0\0\0\x03t14"),
        message(b"E", b"SERROR\0C40001\0Mretry\0\0"),
    ];
    example(of_client.concat(), of_server.concat())
}

#[test]
fn postgres_has_queries_and_rows_and_no_password() {
    let expected = [
        "Startup: user=kv",
        "Password: <hidden>",
        "Query: ALTER ROLE kv PASSWORD '<hidden>'",
        "Bind: k1 null",
        "DataRow: t14",
        "ErrorResponse: code=40001 message=retry",
    ];
    check(&postgres(), &Schema::default(), &expected);
}

fn framed_json() -> Example {
    let frame = |text: &str| [&(text.len() as u32).to_le_bytes(), text.as_bytes()].concat();
    example(
        [
            frame(r#"{"Prepare":{"view":2,"op":"eyJrZXkiOiJrMSJ9"}}"#),
            frame(r#"["ping",7]"#),
            frame(r#"{"from":1,"body":{"Vote":{"term":2}}}"#),
        ]
        .concat(),
        "{\"msg_type\":\"ok\",\"token\":12,\"secret\":\"x\"}\r\n{\"text\":\"\\u001b[2J\"}",
    )
}

#[test]
fn json_in_frames_or_lines_is_named_by_its_type_and_stays_text() {
    let expected = [
        "Prepare: view=2 op={key=k1}",
        "ping: 7",
        "Vote: from=1 body={term=2}",
        "ok: token=12 secret=<hidden>",
        "port 7000: text=\"\\u{1b}[2J\"",
    ];
    check(&framed_json(), &Schema::default(), &expected);
}

fn message_pack() -> Example {
    example(*b"\x00\x82\xa4Term\x03\xa4Data\xc4\x07{\"k\":1}", *b"\x82\xa4type\xa3Ack\xa2ok\xc3")
}

#[test]
fn message_pack_may_follow_the_number_of_its_kind() {
    check(&message_pack(), &Schema::default(), &["port 7000: 0 {Term=3 Data={k=1}}", "Ack: ok=true"]);
}

#[test]
fn anything_else_shows_its_printable_text_or_its_first_bytes() {
    let packets = conversation(b"\xff\xfe\0k1\0\x07t14\xfd", b"\xff\x07\0", 100);
    assert_eq!(lines(&decode(packets, &Schema::default())), ["port 7000: k1 t14", "port 7000: 0xff0700"]);
}
