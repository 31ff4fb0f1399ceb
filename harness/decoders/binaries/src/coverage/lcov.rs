//! The trace files of LCOV, which editors and CI services show.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::{Part, Unreached};

impl Unreached {
    /// A record for each source file. Only entries into functions are measured, so each function counts with its first line.
    pub fn lcov(&self) -> String {
        self.parts.iter().filter(|part| part.is_file()).map(record).collect()
    }
}

fn record(Part { name, entered, unreached }: &Part) -> String {
    let mut declarations = String::new();
    let mut counts = String::new();
    let mut lines = BTreeMap::new();
    for (functions, count) in [(unreached, 0), (entered, 1)] {
        for function in functions {
            let Some(first) = function.lines.first() else { continue };
            // A comma would end the field.
            let name = function.name.replace(',', ";");
            writeln!(declarations, "FN:{first},{name}").expect("writing to a string cannot fail");
            writeln!(counts, "FNDA:{count},{name}").expect("writing to a string cannot fail");
            lines.insert(*first, count);
        }
    }
    let functions = format!("FNF:{}\nFNH:{}\n", entered.len() + unreached.len(), entered.len());
    let data: String = lines.iter().map(|(line, count)| format!("DA:{line},{count}\n")).collect();
    let totals = format!("LF:{}\nLH:{}\n", lines.len(), lines.values().sum::<u32>());
    format!("SF:{name}\n{declarations}{counts}{functions}{data}{totals}end_of_record\n")
}
