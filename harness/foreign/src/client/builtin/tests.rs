//! The outcomes of operations against scripted servers, and the parsers against damaged replies.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;

use contract::Locks;
use contract::client::ObjectSet;
use prost::Message;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use tokio::io::{self, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{LocalSet, spawn_local};

use super::etcd::messages::{
    AuthenticateResponse, KeyValue, PutResponse, RangeResponse, ResponseHeader, ResponseOp, TxnResponse,
};
use super::*;
use crate::http::{Parsed, Stream};

/// What a server does after it has read a request.
#[derive(Debug, Clone)]
enum Step {
    Reply(Vec<u8>),
    Close,
    /// It replies, and closes the connection.
    End {
        reply: &'static str,
        is_crash: bool,
    },
    Hang,
}

const ETCD: &str = "protocol = 'etcd'";
const REDIS: &str = "protocol = 'redis'";
const POSTGRES: &str = "protocol = 'postgres'";
const HTTP: &str = "protocol = 'http'\n[client.operations]\nread = { path = '/{key}', result = '/v', absent = 404 }\n\
    write = { path = '/{key}', body = '{value}', fail = { status = 503, pattern = 'no leader' } }\n\
    cas = { path = '/{key}', body = '{old},{new}', precondition-failed = [409, 412] }";

// The kinds of frames of HTTP/2, and their flags.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const MASTER: &str = "*1\r\n$6\r\nmaster\r\n";

/// Performs `f` against a server that follows `script`, which must be used up. `PORT` in a reply is the server's own.
fn check(client: &str, f: Function, script: &[Step], expected: &str) {
    let (object, value) = match f {
        Function::Cas => (Object::Register, json!([1, 2])),
        Function::Append => (Object::List, json!("t1")),
        Function::Txn => (Object::Database, json!([["append", "k", 1]])),
        _ => (Object::Register, json!(1)),
    };
    let hangs = script.iter().any(|step| matches!(step, Step::Hang));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let outcome = LocalSet::new().block_on(&runtime, async {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let steps = Rc::new(Mutex::new(VecDeque::from(script.to_vec())));
        spawn_local(serve(listener, Rc::clone(&steps)));
        let clients = clients(client, address, object, if hangs { "50ms" } else { "1m" });
        let mut client = clients.open(Process(0));
        let invocation = Invocation { process: Process(0), f, key: "k".into(), value };
        let mut invoked = client.invoke(&invocation);
        while hangs && !lock(&steps).is_empty() {
            // A pause extends the timeout, so that it cannot end the script early on a busy machine.
            clients.pause(Pause::Nobody);
            let poll = poll_fn(|context| Poll::Ready(invoked.as_mut().poll(context))).await;
            assert!(poll.is_pending(), "it ended before the script");
            sleep(Duration::from_millis(1)).await;
        }
        let outcome = invoked.await;
        assert_eq!(lock(&steps).len(), 0, "steps are left after {outcome:?}");
        outcome
    });
    let shown = match outcome {
        Outcome::Ok(value) => format!("ok {value}"),
        Outcome::Fail { error, saw: Some(saw) } => format!("fail {error}, saw {saw}"),
        Outcome::Fail { error, saw: None } => format!("fail {error}"),
        Outcome::Info { error } => format!("info {error}"),
    };
    assert!(shown.replace(NODE_UNAVAILABLE, "").contains(expected), "{shown} instead of {expected}");
}

fn clients(client: &str, address: SocketAddr, object: Object, timeout: &str) -> BuiltinClients {
    let text = format!("run = 'a'\ntimeout = '{timeout}'\n[client]\nport = {}\n{client}", address.port());
    let manifest = Manifest::parse("x.toml", &text).unwrap();
    let node = NodeId::replica(1);
    let servers = Servers {
        nodes: vec![node].into(),
        addresses: contract::Addresses([(node, address)].into()).into(),
        layout: Layout::default(),
    };
    let config = ClientsConfig {
        concurrency: 1,
        object,
        flaw: None,
        isolation: None,
        locks: Locks::Returned,
        maelstrom_schema: None,
        hung_after: None,
        mixed_objects: ObjectSet::EMPTY,
    };
    BuiltinClients::new(&manifest, manifest.builtin_client().unwrap().clone(), servers, config)
}

async fn serve(listener: TcpListener, steps: Rc<Mutex<VecDeque<Step>>>) {
    let port = listener.local_addr().unwrap().port().to_string();
    loop {
        let mut socket = BufReader::new(listener.accept().await.unwrap().0);
        let is_http2 = socket.fill_buf().await.is_ok_and(|bytes| bytes.starts_with(PREFACE));
        if is_http2 {
            socket.consume(PREFACE.len());
        }
        while if is_http2 { read_frames(&mut socket).await.is_ok() } else { read_request(&mut socket).await }
        {
            let step = lock(&steps).pop_front();
            match step {
                Some(Step::Reply(bytes)) => {
                    let text = str::from_utf8(&bytes).map(|text| text.replace("PORT", &port).into_bytes());
                    drop(socket.write_all(&text.unwrap_or(bytes)).await);
                }
                Some(Step::End { reply, is_crash }) => {
                    socket.write_all(reply.as_bytes()).await.unwrap();
                    if is_crash {
                        return drop(listener);
                    }
                    break;
                }
                Some(Step::Hang) => {}
                Some(Step::Close) | None => break,
            }
        }
    }
}

/// Whether a request has arrived. Each is written at once, so one read returns it.
async fn read_request(socket: &mut BufReader<TcpStream>) -> bool {
    socket.read(&mut [0; 4096]).await.is_ok_and(|count| 0 < count)
}

/// Reads up to the client's settings, or the next data of a call.
async fn read_frames(socket: &mut BufReader<TcpStream>) -> io::Result<()> {
    loop {
        let mut head = [0; 9];
        socket.read_exact(&mut head).await?;
        let [_, high, low, kind, flags, ..] = head;
        socket.read_exact(&mut vec![0; u16::from_be_bytes([high, low]).into()]).await?;
        if kind == DATA || (kind, flags) == (SETTINGS, 0) {
            return Ok(());
        }
    }
}

fn raw(text: &str) -> Step {
    Step::Reply(text.into())
}

fn response(status: u16, body: &str) -> Step {
    raw(&format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{body}", body.len()))
}

fn redirect(status: u16, location: &str) -> Step {
    raw(&format!("HTTP/1.1 {status} X\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n"))
}

fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    [&[0, 0, u8::try_from(payload.len()).unwrap(), kind, flags, 0, 0, 0, stream], payload].concat()
}

/// The headers are neither indexed nor compressed.
fn headers(flags: u8, stream: u8, headers: &[(&str, &str)]) -> Vec<u8> {
    let mut block = Vec::new();
    for (name, value) in headers {
        block.extend(
            [&[0, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()].concat(),
        );
    }
    frame(HEADERS, END_HEADERS | flags, stream, &block)
}

/// The first frame of a server of HTTP/2.
fn settings() -> Step {
    Step::Reply(frame(SETTINGS, 0, 0, &[]))
}

const HEADER: Option<ResponseHeader> = Some(ResponseHeader { revision: 9 });

fn grpc_frames(stream: u8, message: &impl Message) -> Vec<u8> {
    let message = message.encode_to_vec();
    let data = [vec![0, 0, 0, 0, u8::try_from(message.len()).unwrap()], message].concat();
    let trailers = headers(END_STREAM, stream, &[("grpc-status", "0")]);
    [
        frame(PING, 0, 0, &[0; 8]),
        headers(0, stream, &[(":status", "200")]),
        frame(DATA, 0, stream, &data),
        trailers,
    ]
    .concat()
}

fn grpc(stream: u8, message: &impl Message) -> Step {
    Step::Reply(grpc_frames(stream, message))
}

fn grpc_error(stream: u8, error: &str) -> Step {
    let message = format!("etcdserver: {error}");
    let status = [(":status", "200"), ("grpc-status", "14"), ("grpc-message", &message)];
    Step::Reply(headers(END_STREAM, stream, &status))
}

/// The reply to a transaction whose comparison has failed.
fn refusal(kvs: Vec<KeyValue>) -> TxnResponse {
    let responses = vec![ResponseOp { range: Some(RangeResponse { header: HEADER, kvs }) }];
    TxnResponse { header: HEADER, succeeded: false, responses }
}

/// A reply with only a header.
const DONE: PutResponse = PutResponse { header: HEADER };

/// A message of PostgreSQL, from its tag and its body.
fn message(text: &str) -> Vec<u8> {
    let length = u32::try_from(text.len() + 3).unwrap().to_be_bytes();
    [&text.as_bytes()[..1], &length, &text.as_bytes()[1..]].concat()
}

/// These messages, and then `ReadyForQuery`.
fn messages(all: &[&str]) -> Vec<u8> {
    all.iter().chain(&["ZI"]).copied().flat_map(message).collect()
}

fn completed(tag: &str) -> Step {
    Step::Reply(messages(&[&format!("C{tag}\0")]))
}

fn sql_error(severity: &str, code: &str) -> Step {
    Step::Reply(messages(&[&format!("EV{severity}\0C{code}\0Mwhy\0\0")]))
}

/// The replies of a primary to a new client, and then `steps`.
fn primary(steps: &[Step]) -> Vec<Step> {
    let accepted = Step::Reply(messages(&["R\0\0\0\0"]));
    let not_in_recovery = Step::Reply(messages(&["D\0\x01\0\0\0\x01f", "CSELECT 1\0"]));
    [&[accepted, not_in_recovery, completed("SET"), completed("SELECT 0")], steps].concat()
}

#[test]
#[ignore = "long"]
fn a_write_without_an_answer_is_unknown_and_a_read_has_failed() {
    for (client, start) in
        [(ETCD, vec![settings()]), (HTTP, vec![]), (REDIS, vec![raw(MASTER)]), (POSTGRES, primary(&[]))]
    {
        for (end, reason) in
            [(Step::Close, "the server closed"), (Step::Hang, "timeout"), (raw("?garbage\r\n\r\n"), "n1:")]
        {
            let script = [start.as_slice(), &[end]].concat();
            check(client, Function::Write, &script, &format!("info {reason}"));
            check(client, Function::Read, &script, &format!("fail {reason}"));
        }
    }
}

#[test]
fn a_write_that_was_not_sent_has_failed() {
    check(
        REDIS,
        Function::Write,
        &[Step::Hang],
        "fail timeout; the client expects the protocol redis on port",
    );
    check(POSTGRES, Function::Write, &[sql_error("FATAL", "57P03")], "fail PostgreSQL says: why");
    check(ETCD, Function::Append, &[settings(), Step::Close], "fail the server closed");
}

#[test]
fn etcd_has_refused_a_change_only_if_it_says_what_it_found() {
    let etcd = |f, steps: &[Step], expected| check(ETCD, f, &[&[settings()], steps].concat(), expected);
    let found = KeyValue { key: "k".into(), mod_revision: 5, value: "3".into() };
    etcd(Function::Cas, &[grpc(1, &refusal(vec![found]))], "fail precondition-failed, saw 3");
    etcd(Function::Cas, &[grpc(1, &DONE)], "info unexpected reply");
    etcd(Function::Write, &[grpc(1, &())], "info unexpected reply");
    etcd(Function::Read, &[grpc(1, &())], "fail unexpected reply");
    etcd(Function::Write, &[grpc_error(1, "request%20timed out")], "info etcd says: request timed out");
    etcd(Function::Write, &[grpc_error(1, "too many requests")], "fail etcd says: too many");
    let conflict = [grpc(1, &DONE), grpc(3, &refusal(Vec::new())), Step::Close];
    etcd(Function::Append, &conflict, "info the server closed");
}

#[test]
fn etcd_gets_a_write_again_if_its_token_had_expired() {
    let with_user = format!("{ETCD}\nuser = 'u'\npassword = 'p'");
    let token = |stream| grpc(stream, &AuthenticateResponse { token: "t".to_owned() });
    let after_expiry = |steps: &[Step], expected| {
        let start = [settings(), token(1), grpc_error(3, "invalid auth token")];
        check(&with_user, Function::Write, &[&start, steps].concat(), expected);
    };
    after_expiry(&[token(5), grpc(7, &DONE)], "ok 1");
    after_expiry(&[Step::Close], "fail the server closed");
}

#[test]
fn etcd_gets_no_more_than_its_window() {
    let window_of_one_byte = Step::Reply(frame(SETTINGS, 0, 0, &[0, 4, 0, 0, 0, 1]));
    let room = Step::Reply(frame(WINDOW_UPDATE, 0, 1, &[0, 0, 1, 0]));
    check(ETCD, Function::Write, &[window_of_one_byte, room, grpc(1, &DONE)], "ok 1");
}

#[test]
fn a_write_is_not_repeated_when_etcd_refuses_its_stream_or_goes_away() {
    let refused = Step::Reply(frame(RST_STREAM, 0, 1, &[0, 0, 0, 7]));
    check(ETCD, Function::Write, &[settings(), refused], "info the server has reset the stream");
    let going_away = Step::Reply(frame(GOAWAY, 0, 0, &[0; 8]));
    check(ETCD, Function::Write, &[settings(), going_away], "info the server closed");
}

#[test]
fn a_reply_of_etcd_counts_if_its_connection_then_ends_and_the_next_call_gets_a_new_one() {
    let last = [grpc_frames(1, &DONE), frame(GOAWAY, 0, 0, &[0, 0, 0, 1, 0, 0, 0, 0])].concat();
    let changed = TxnResponse { header: HEADER, succeeded: true, responses: Vec::new() };
    check(ETCD, Function::Append, &[settings(), Step::Reply(last), settings(), grpc(1, &changed)], "ok");
}

#[test]
fn etcd_gets_no_write_until_it_has_answered_in_http2() {
    check(ETCD, Function::Write, &[Step::Hang], "fail timeout");
    check(ETCD, Function::Write, &[Step::Close], "fail the server closed");
    let http1 = Step::End { reply: "HTTP/1.1 400 Bad Request\r\n\r\n", is_crash: false };
    check(ETCD, Function::Write, &[http1], "the reply is not in HTTP/2");
}

#[test]
fn postgres_gets_no_proof_for_a_challenge_with_another_nonce() {
    let with_password = format!("{POSTGRES}\npassword = 'p'");
    let script = ["R\0\0\0\x0aSCRAM-SHA-256\0\0", "R\0\0\0\x0br=other,s=c2FsdA==,i=1"];
    let script = script.map(|text| Step::Reply(message(text)));
    check(&with_password, Function::Write, &script, "sends an invalid message of SCRAM-SHA-256");
    check(POSTGRES, Function::Write, &script[..1], "asks for a `password`");
}

#[test]
fn a_damaged_row_of_postgres_is_no_value() {
    let reply = Step::Reply(messages(&["D\0\x01\0\0\0\x09[]", "CSELECT 1\0"]));
    check(POSTGRES, Function::Read, &primary(&[reply]), "the reply is not in the protocol of PostgreSQL");
}

#[test]
fn redis_is_followed_only_to_nodes_and_only_known_errors_prove_a_failure() {
    let after_role =
        |steps: &[Step], expected| check(REDIS, Function::Write, &[&[raw(MASTER)], steps].concat(), expected);
    after_role(&[raw("-MOVED 7 127.0.0.1:PORT\r\n"), raw("+OK\r\n")], "ok 1");
    after_role(&[raw("-ASK 7 n1:PORT\r\n"), raw("+OK\r\n"), raw("+OK\r\n")], "ok 1");
    after_role(&[raw("-MOVED 7 :PORT\r\n"), Step::Close], "info the server closed");
    after_role(
        &[raw("-MOVED 7 elsewhere:PORT\r\n")],
        "fail the server redirects to \"elsewhere\", which is not a node",
    );
    after_role(&vec![raw("-MOVED 7 :PORT\r\n"); 6], "fail more than 5 redirects");
    after_role(&[raw("-READONLY replica\r\n")], "fail Redis says: READONLY");
    after_role(&[raw("-ERR anything\r\n")], "info Redis says: ERR");
    after_role(&[raw("$-1\r\n")], "info unexpected reply");
    after_role(
        &[Step::Reply([b"+".as_slice(), &vec![0xff; 17 << 20]].concat())],
        "info the reply is longer than 16 MiB",
    );
}

#[test]
fn a_transaction_is_unknown_only_after_its_commit_was_sent() {
    let txn = |steps: &[Step], expected| {
        check(POSTGRES, Function::Txn, &primary(&[&[completed("BEGIN")], steps].concat()), expected)
    };
    let inserted = || completed("INSERT 0 1");
    txn(&[inserted(), completed("COMMIT")], r#"ok [["append","k",1]]"#);
    txn(&[Step::Close], "fail the server closed");
    txn(&[sql_error("ERROR", "40P01"), completed("ROLLBACK")], "fail aborted: why");
    txn(&[inserted(), sql_error("ERROR", "40001")], "fail aborted: why");
    txn(&[inserted(), completed("ROLLBACK")], "fail aborted");
    txn(&[inserted(), sql_error("ERROR", "40003")], "info PostgreSQL says: why");
    txn(&[inserted(), sql_error("FATAL", "57P01")], "info PostgreSQL says: why");
}

#[test]
fn an_http_response_means_what_the_manifest_says() {
    check(HTTP, Function::Read, &[response(200, r#"{"v": "4"}"#)], "ok 4");
    check(HTTP, Function::Read, &[response(404, "")], "ok null");
    check(HTTP, Function::Read, &[response(200, "{}")], "fail the result is not in the response");
    check(HTTP, Function::Cas, &[response(412, "")], "fail precondition-failed");
    check(HTTP, Function::Cas, &[response(200, "false")], "fail precondition-failed");
    check(HTTP, Function::Write, &[response(503, "no leader")], "fail aborted: HTTP 503");
    check(HTTP, Function::Write, &[response(503, "timeout")], "info HTTP 503");
    check(HTTP, Function::Write, &[redirect(307, "http://n1:PORT/k"), response(200, "")], "ok 1");
    check(HTTP, Function::Write, &[redirect(307, "http://elsewhere/k")], "fail the server redirects");
    check(HTTP, Function::Write, &[redirect(303, "/k")], "info HTTP 303");
    check(HTTP, Function::Append, &[], "fail not-offered");
    check(HTTP, Function::Write, &[response(202, "")], "info HTTP 202 does not say");
    check(&HTTP.replace("fail =", "ok = 202, fail ="), Function::Write, &[response(202, "")], "ok 1");
}

#[test]
fn a_response_without_a_length_counts_only_if_its_server_still_runs() {
    let client = "protocol = 'http'\noperations.read = { path = '/{key}' }";
    check(
        client,
        Function::Read,
        &[Step::End { reply: "HTTP/1.0 200 OK\r\n\r\n7", is_crash: false }],
        "ok 7",
    );
    check(
        client,
        Function::Read,
        &[Step::End { reply: "HTTP/1.0 200 OK\r\n\r\n", is_crash: true }],
        "fail the server has gone",
    );
}

#[test]
fn a_proxy_may_refuse_role_with_any_prefix() {
    check(REDIS, Function::Write, &[raw("-unsupported command 'ROLE'\r\n"), raw("+OK\r\n")], "ok 1");
}

#[test]
fn a_proxy_may_close_the_connection_on_role() {
    check(REDIS, Function::Write, &[Step::Close, Step::Close, raw("+OK\r\n")], "ok 1");
}

#[test]
fn a_replica_that_has_answered_role_is_not_taken_for_a_proxy_when_connections_break() {
    // The replica names itself as its master, so the client asks it again.
    let replica = raw("*3\r\n$5\r\nslave\r\n$9\r\n127.0.0.1\r\n:PORT\r\n");
    check(REDIS, Function::Read, &[replica, Step::Close, Step::Close], "did not say whether it is a master");
}

/// Parses damaged copies of `valid`. None may panic, or take more bytes than it has.
fn fuzz<T, E: Debug>(valid: &[u8], parse: impl Fn(&[u8], Stream) -> Result<Option<Parsed<T>>, E>) {
    let length = parse(valid, Stream::Open).unwrap().unwrap().bytes;
    for end in 0..length {
        assert!(matches!(parse(&valid[..end], Stream::Open), Ok(None)), "{end}");
    }
    for seed in 0..2_000 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut bytes = valid.to_vec();
        for _ in 0..rng.random_range(1..4) {
            let position = rng.random_range(0..bytes.len());
            let special = b"\r\n*$-019f\0\xff";
            match rng.random_range(0..4) {
                0 => bytes[position] = rng.random(),
                1 => drop(bytes.remove(position)),
                2 => drop(
                    bytes.splice(position..position, vec![special[rng.random_range(0..special.len())]; 20]),
                ),
                _ => bytes[position] = special[rng.random_range(0..special.len())],
            }
        }
        for stream in [Stream::Open, Stream::Closed] {
            if let Ok(Some(parsed)) = parse(&bytes, stream) {
                assert!((1..=bytes.len()).contains(&parsed.bytes), "seed {seed}");
            }
        }
    }
}

#[test]
fn damaged_replies_are_parsed_without_a_panic() {
    fuzz(b"*4\r\n$2\r\nab\r\n:-7\r\n*2\r\n+OK\r\n$-1\r\n-ERR x\r\n", redis::resp::parse);
    assert!(redis::resp::parse("*1\r\n".repeat(100_000).as_bytes(), Stream::Open).is_err());
    for message in ["D\0\x01\0\0\0\x02[]", "EVERROR\0C40001\0Mwhy\0\0", "R\0\0\0\x05salt"] {
        fuzz(&messages(&[message]), postgres::message::parse);
    }
    fuzz(
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\nA: b\r\n\r\n",
        crate::http::parse,
    );
    fuzz(b"HTTP/1.1 100\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab", crate::http::parse);
}
