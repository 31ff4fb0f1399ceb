use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::*;

/// `expected` has `#` in the place of each secret. The same must happen within a string of JSON, and a second pass changes nothing.
#[track_caller]
fn check(text: &str, expected: &str) {
    let expected = expected.replace('#', HIDDEN);
    assert_eq!(hide(text, Scope::Text), expected);
    assert_eq!(hide(&expected, Scope::Text), expected);
    let line = json!({"said": text, "next": 1}).to_string();
    let hidden: Value = serde_json::from_str(&hide(&line, Scope::JsonStrings)).expect("it is still JSON");
    assert_eq!(hidden, json!({"said": expected, "next": 1}));
}

#[test]
fn patterns_hide_the_secret_and_keep_the_rest_of_the_line() {
    check("dial postgres://app:mysecretpassword@db1/app: refused", "dial postgres://app:#@db1/app: refused");
    check("redis://:pass/word@db1:6379,redis://db2", "redis://:#@db1:6379,redis://db2");
    check("amqp://guest:p@ss@mq/", "amqp://guest:#@mq/");
    check("GET /k1?access_key=abc&n=2", "GET /k1?access_key=#&n=2");
    check("host=db password=x dbname=app", "host=db password=# dbname=app");
    check(r#"{"db_password": "two words", "n": 1}"#, r##"{"db_password": "#", "n": 1}"##);
    check("ALTER ROLE app PASSWORD 'x y' LOGIN", "ALTER ROLE app PASSWORD '#' LOGIN");
    check("redis-server --requirepass abc --port 1", "redis-server --requirepass # --port 1");
    check("Authorization: Bearer abc\nHost: n1", "Authorization: Bearer #\nHost: n1");
    check("password: my-pass-word", "password: #");
    check("token=9f8e7d6c5b4a sent", "token=# sent");
    check(&format!("using ghp_{}!", "a".repeat(36)), "using #!");
    check(
        "-----BEGIN EC PRIVATE KEY-----\nMHcCAQEEIAAAAAAAAAAAAAAA\n-----END",
        "-----BEGIN EC PRIVATE KEY-----#-----END",
    );
}

#[test]
fn ordinary_data_stays() {
    for text in [
        "UPDATE locks SET token = 17, owner = 'n1' WHERE key = 'k7' AND token < $1",
        "SELECT token FROM leases WHERE token = 'n2-14'",
        "password authentication failed for user app",
        "invalid password: expired",
        "--password-file /run/secrets/db password=$PGPASSWORD password=****",
        "http://n1:2379/users/a@b n1=http://n1:2380,n2=http://me@n2",
        "bypass=always author=me PWD=/home/me key=k1 tokens=3 passed=12",
        "at auth::password::verify (password == other)",
    ] {
        check(text, text);
    }
}

#[test]
fn the_fields_of_json_are_data_that_a_verdict_may_need() {
    let line = r#"{"values":{"token":"9f8e7d6c5b4a","password":"x"},"said":"password:"}"#;
    assert_eq!(hide(line, Scope::JsonStrings), line);
}

#[test]
fn a_known_value_is_hidden_in_its_encodings_and_in_part() {
    let secret = "Tr0ub4dor&3 \"and\" \\ m\u{f6}re/of+it";
    register([secret]);
    check(&format!("panic: {secret}."), "panic: #.");
    check(&format!("cut off: {}...", &secret[..14]), "cut off: #...");
    check("?q=Tr0ub4dor%263%20%22and%22%20%5C%20m%C3%B6re%2Fof%2Bit&n", "?q=#&n");
    check(&hex::encode(secret), "#");
    for user in ["", "a:", "abc:"] {
        let encoded = STANDARD.encode(format!("{user}{secret}"));
        let left = hide(&encoded, Scope::KnownValues).len() - HIDDEN.len();
        assert!(left <= 12, "{left} bytes of {encoded} are left");
    }
}

#[test]
fn only_values_that_stand_out_are_known_as_secrets() {
    for (name, value) in
        [("DB_PASSWORD", "hunter2"), ("PAYMENT_KEY", "correcthorsebatterystaple"), ("GH_TOKEN", "a1b2c3d4")]
    {
        assert!(has_secret_value(name, value), "{name}");
    }
    let ordinary = [
        ("POSTGRES_PASSWORD", "postgres"),
        ("PASSWORD", "123456"),
        ("PASSWORD_FILE", "/run/secrets/db"),
        ("PASSWORD", "${OTHER}"),
        ("ROUTING_KEY", "orders.created"),
        ("CLUSTER_TOKEN", "etcd-cluster-1"),
    ];
    for (name, value) in ordinary {
        assert!(!has_secret_value(name, value), "{name}");
    }
    let found = Vec::from_iter(secrets_in("kv --password s3cr3t! --db pg://a:hunter2@db --secret=$SECRET"));
    assert_eq!(found, ["s3cr3t!", "hunter2"]);
}

/// Each of these would take minutes if a keyword led to a scan of the remaining text.
#[test]
fn a_text_full_of_keywords_is_scanned_to_its_end() {
    for unit in [" ", "token=", "key", "://a:", "ghp_ ", "password='", "PRIVATE KEY-----"] {
        let text = format!("secret{}\npassword=x", unit.repeat((1 << 17) / unit.len()));
        assert!(hide(&text, Scope::Text).ends_with(&format!("\npassword={HIDDEN}")), "{unit}");
    }
}

#[test]
fn any_json_stays_json() {
    let secret = "n\"tail\\\\of\u{e9}the\nvalue";
    register([secret]);
    let parts = [
        "password",
        "token",
        "=",
        ":",
        " ",
        "\"",
        "'",
        "\\",
        "\n",
        "://",
        "@",
        "x",
        "a1b2c3d4",
        "\u{e9}",
        "Bearer ",
        secret,
        &secret[1..],
        &secret[..14],
        "BEGIN PRIVATE KEY-----",
    ];
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..5_000 {
        let text: String = (0..rng.usize(..12)).map(|_| parts[rng.usize(..parts.len())]).collect();
        let line = json!([text, {"n": 1}]).to_string();
        let hidden = hide(&line, Scope::JsonStrings);
        let parsed: Value =
            serde_json::from_str(&hidden).unwrap_or_else(|_| panic!("{line} became {hidden}"));
        assert_eq!(parsed[1], json!({"n": 1}));
        assert!(!hide(&text, Scope::Text).contains(secret), "{text:?}");
    }
}
