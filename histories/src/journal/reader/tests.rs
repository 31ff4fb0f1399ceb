//! Compares the fast parsers for lines with the slow one.

use super::*;
use crate::parts::Record;

/// An event with its names and values.
fn describe(record: &Record, tables: &Tables) -> String {
    let Recorded::Client(client) = &record.event else { panic!("{record:?}") };
    let json = |item| tables.values.json(tables.values.datum(item));
    let word = |word: Option<Word>| word.map(|word| tables.words.get(word));
    format!(
        "{:?} {} {:?} {} {:?} {} {:?} {:?} {:?}",
        record.stamp,
        client.process,
        client.edge,
        client.f,
        word(client.key),
        json(client.value),
        word(client.error),
        client.saw.map(json),
        word(client.node)
    )
}

/// Parses the line in every way; returns which of the two fast parsers accept it.
fn accepted(line: &str) -> [bool; 2] {
    let mut tables = Tables::default();
    let text = Cursor { rest: line.as_bytes() };
    let fast = [usual::read(text, 0, &mut tables), scan::scan(text, 0, &mut tables)];
    let slow = line::parse(line.as_bytes(), &mut tables);
    fast.map(|read| match (read, &slow) {
        (None, _) => false,
        (Some((fast, rest)), Ok(Line::Record(slow))) => {
            assert_eq!(describe(&fast, &tables), describe(slow, &tables), "{line}");
            assert_eq!(rest.rest, b"", "{line}");
            true
        }
        (Some(_), slow) => panic!("{line}: {slow:?}"),
    })
}

const LINE: &str = r#"{"i":7,"t":12,"type":"fail","process":3,"f":"cas","key":"k","value":[1,-2],"error":"no","saw":"é","node":"n"}
"#;

#[test]
fn a_written_line_is_accepted_by_every_parser() {
    assert_eq!(accepted(LINE), [true; 2]);
    for line in [
        LINE.replace(r#""error":"no","saw":"é","node":"n""#, r#""error":null"#),
        LINE.replace(r#""key":"k","#, ""),
        LINE.replace(r#","saw":"é""#, ""),
        LINE.replace(r#","node":"n""#, ""),
        LINE.replace("[1,-2]", r#"["a",null,true,false]"#),
        LINE.replace("12", "999999999999999999"),
    ] {
        assert_eq!(accepted(&line), [true; 2], "{line}");
    }
}

#[test]
fn fields_may_have_any_order() {
    for line in [
        r#"{"t":0,"type":"invoke","process":0,"f":"read"}"#,
        r#"{ "t" : 5 , "type":"ok", "process":1 , "f":"read","value":[ "a" , null,true , false ] , "key":null}"#,
        r#"{"t":5,"type":"info","process":1,"f":"add","value":[],"key":17,"error":null}"#,
        r#"{"f":"add","value":-1,"i": 3,"t":999999999999999999,"type":"ok","process":1}"#,
    ] {
        for end in ["", "\n", " \r\n"] {
            assert_eq!(accepted(&format!("{line}{end}")), [false, true], "{line}");
        }
    }
}

#[test]
fn unusual_lines_are_left_to_the_slow_parser() {
    for line in [
        r#"{"t":05,"type":"ok","process":1,"f":"read"}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read","value":1.5}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read","value":1e5}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read","value":"a
"}"#,
        r#"{"t":5,"t":5,"type":"ok","process":1,"f":"read"}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read","value":-0}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read","value":- 1}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read","value":[1,]}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read",}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read"}}"#,
        r#"{"t":5,"type":"ok","process":"nemesis","f":"read"}"#,
        r#"{"t":5,"type":"ok","process":1}"#,
        r#"{"t":5,"type":"ok","process":1,"f":"read","value":[[1]]}"#,
        r#"{"t":1000000000000000000,"type":"ok","process":1,"f":"read"}"#,
    ] {
        assert_eq!(accepted(line), [false; 2], "{line}");
    }
}

/// Changes each byte of a line: the parsers always agree.
#[test]
fn the_parsers_agree_on_damaged_lines() {
    let mut counts = [0; 2];
    for index in 0..LINE.len() - 1 {
        for byte in b"{}[]\":,0-1.e \t\\ntx" {
            let mut line = LINE.as_bytes().to_vec();
            line[index] = *byte;
            let accepted = str::from_utf8(&line).map_or([false; 2], accepted);
            counts.iter_mut().zip(accepted).for_each(|(count, accepted)| *count += u32::from(accepted));
        }
    }
    assert!(counts.iter().all(|&count| 100 < count), "only {counts:?} were accepted");
}
