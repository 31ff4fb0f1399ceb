//! Writes a long history of registers to standard output as another program might: in EDN, with its own order of fields.
//!
//! ```text
//! cargo run --release -p histories --example long_edn_history -- 10000000 > long.edn
//! ```
//!
//! The argument is the number of operations. Ten clients read and write unique values on 10,000 keys.

use std::io::{self, BufWriter, Write};

use fastrand::Rng;

const CLIENTS: usize = 10;
const KEYS: usize = 10_000;

#[derive(Clone, Copy)]
enum Operation {
    Read { key: usize },
    Write { key: usize, value: u64 },
}

fn main() -> io::Result<()> {
    let operations: u64 = std::env::args().nth(1).map_or(10_000_000, |word| word.parse().expect("a number"));
    let mut out = BufWriter::with_capacity(1 << 20, io::stdout().lock());
    let mut rng = Rng::with_seed(7);
    let mut registers: Vec<Option<u64>> = vec![None; KEYS];
    let mut open: [Option<Operation>; CLIENTS] = [None; CLIENTS];
    let mut invoked = 0;
    let mut time = 0;
    let mut index = 0;
    while invoked < operations {
        let process = rng.usize(..CLIENTS);
        let completed = open[process].take();
        let operation = completed.unwrap_or_else(|| {
            invoked += 1;
            let key = rng.usize(..KEYS);
            let operation =
                if rng.bool() { Operation::Read { key } } else { Operation::Write { key, value: invoked } };
            *open[process].insert(operation)
        });
        let (f, key, value) = match (operation, completed) {
            (Operation::Read { key }, None) => ("read", key, None),
            (Operation::Read { key }, Some(_)) => ("read", key, registers[key]),
            (Operation::Write { key, value }, None) => ("write", key, Some(value)),
            (Operation::Write { key, value }, Some(_)) => ("write", key, Some(*registers[key].insert(value))),
        };
        let kind = if completed.is_some() { "ok" } else { "invoke" };
        let value = value.map_or_else(|| "nil".to_owned(), |value| value.to_string());
        time += rng.u64(1..2_000);
        writeln!(
            out,
            "{{:process {process}, :value [{key} {value}], :f :{f}, :type :{kind}, :time {time}, :index {index}}}"
        )?;
        index += 1;
    }
    out.flush()
}
