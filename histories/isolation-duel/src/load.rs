//! Histories of a correct database that carries out one transaction after the other.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use fastrand::Rng;

/// Clients of a history of lists, and sessions of one of registers.
const CLIENTS: usize = 10;
const SESSIONS: usize = 50;

/// This many lists are in use at a time, and each gets this many elements, as Elle's generator does by default.
const LISTS: usize = 10;
const ELEMENTS: usize = 32;

/// Registers, which are never replaced.
const REGISTERS: u32 = 10_000;

/// Writes `count` transactions of 1 to 4 accesses on lists, as JSON lines with calls and ends.
pub fn lists(path: &Path, count: usize) -> io::Result<()> {
    let mut out = BufWriter::new(File::create(path)?);
    let mut rng = Rng::with_seed(1);
    let mut called = 0;
    let mut next_key = LISTS;
    let mut keys: Vec<(usize, Vec<usize>)> = (0..LISTS).map(|key| (key, Vec::new())).collect();
    let mut open: [Option<Vec<(usize, bool)>>; CLIENTS] = Default::default();
    while called < count || open.iter().any(Option::is_some) {
        let client = rng.usize(0..CLIENTS);
        if let Some(accesses) = open[client].take() {
            write!(out, "{{\"type\":\"ok\",\"process\":{client},\"f\":\"txn\",\"value\":[")?;
            for (index, (list, appends)) in accesses.into_iter().enumerate() {
                let comma = if index == 0 { "" } else { "," };
                let (key, elements) = &mut keys[list];
                if appends {
                    elements.push(elements.len() + 1);
                    write!(out, "{comma}[\"append\",{key},{}]", elements.len())?;
                } else {
                    let shown: Vec<String> = elements.iter().map(usize::to_string).collect();
                    write!(out, "{comma}[\"r\",{key},[{}]]", shown.join(","))?;
                }
                if elements.len() == ELEMENTS {
                    keys[list] = (next_key, Vec::new());
                    next_key += 1;
                }
            }
            writeln!(out, "]}}")?;
        } else if called < count {
            called += 1;
            let accesses = (0..rng.usize(1..=4)).map(|_| (rng.usize(0..LISTS), rng.bool())).collect();
            // What an unfinished transaction asked for matters only if it never ends.
            writeln!(
                out,
                "{{\"type\":\"invoke\",\"process\":{client},\"f\":\"txn\",\"value\":[[\"r\",0,null]]}}"
            )?;
            open[client] = Some(accesses);
        }
    }
    out.flush()
}

/// Writes `count` transactions of 4 accesses on registers, as AWDIT reads them.
pub fn registers(path: &Path, count: usize) -> io::Result<()> {
    let mut rng = Rng::with_seed(1);
    let mut sessions: Vec<String> = vec![String::new(); SESSIONS];
    let mut values = BTreeMap::new();
    let mut last = 0_u32;
    for _ in 0..count {
        let session = rng.choice(&mut sessions).expect("there are sessions");
        for _ in 0..4 {
            let key = rng.u32(0..REGISTERS);
            if rng.bool() {
                last += 1;
                values.insert(key, last);
                session.push_str(&format!("w {key} {last}\n"));
            } else if let Some(value) = values.get(&key) {
                session.push_str(&format!("r {key} {value}\n"));
            }
        }
        session.push_str("-----\n");
    }
    let mut out = BufWriter::new(File::create(path)?);
    for session in sessions {
        out.write_all(session.as_bytes())?;
        out.write_all(b"=====\n")?;
    }
    out.flush()
}
