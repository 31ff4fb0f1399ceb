//! Adds the events of a part of a file, which has tables of its own.

use super::pairs::Named;
use super::{Builder, NumberedEvent};
use crate::history::row::{NO_KEY, NO_NODE, Tables, node};
use crate::history::{Defect, Time};
use crate::journal::{Edge, Index};
use crate::parts::{self, Client, JepsenEvent, KeyLocation, Recorded, Spelling, Word, Words};
use crate::values::{Merged, Symbol};

/// The numbers that the names and values of a part have in the builder. Names get a number when an event needs it.
#[derive(Debug)]
pub(crate) struct Numbers<'a> {
    words: &'a Words,
    keys: Vec<u32>,
    reasons: Vec<u32>,
    nodes: Vec<u32>,
    values: Merged,
}

/// The name has no number yet.
const NONE: u32 = u32::MAX - 1;

impl Builder {
    /// Adds the values of a part.
    pub(crate) fn add_tables<'a>(&mut self, part: &'a parts::Tables) -> Numbers<'a> {
        let none = vec![NONE; part.words.len()];
        Numbers {
            words: &part.words,
            keys: none.clone(),
            reasons: none.clone(),
            nodes: none,
            values: self.values.merge(&part.values),
        }
    }

    /// Adds an event of the part to which `numbers` belong.
    pub(crate) fn recorded(
        &mut self,
        (index, t, line): (Index, Time, u64),
        event: Recorded,
        numbers: &mut Numbers<'_>,
    ) -> Result<(), Defect> {
        match event {
            Recorded::Nemesis(nemesis) => self.nemesis(index, t, *nemesis),
            Recorded::Client(client) => {
                let event = self.number(&client, numbers);
                self.numbered((index, t, line), event)
            }
        }
    }

    /// Adds an event of Jepsen's formats.
    pub(crate) fn add_jepsen_event(
        &mut self,
        (index, t, line): (Index, Time, u64),
        source: &JepsenEvent,
        numbers: &mut Numbers<'_>,
    ) -> Result<(), Defect> {
        let JepsenEvent { client, key_location, .. } = source;
        if client.edge != Edge::Invoke {
            let event = self.jepsen_completion(source, numbers);
            return self.numbered((index, t, line), event);
        }
        let event = self.number(client, numbers);
        self.numbered((index, t, line), event)?;
        let named = match (*key_location, client.key) {
            (KeyLocation::Nowhere, _) => Named::Apart,
            (KeyLocation::Before(spelling), Some(key)) if self.pairs.needs_form(event.key) => {
                Named::Before(self.form(numbers.words.get(key), spelling))
            }
            (KeyLocation::Before(_), _) => Named::Before(Symbol::UNKNOWN),
            (KeyLocation::Field, _) => Named::Said,
        };
        self.note_call(client.process, named, line);
        Ok(())
    }

    /// An answer. The call shows whether its value begins with the key.
    fn jepsen_completion(&mut self, source: &JepsenEvent, numbers: &mut Numbers<'_>) -> NumberedEvent {
        let JepsenEvent { client, key_location, .. } = source;
        if *key_location == KeyLocation::Field {
            return self.number(client, numbers);
        }
        let key = self.paired_key_number(client.process);
        let event = self.number(&Client { key: None, ..*client }, numbers);
        let value = match (*key_location, client.key) {
            (KeyLocation::Before(spelling), Some(word)) if !self.is_key(key, word, numbers) => {
                let first = self.form(numbers.words.get(word), spelling);
                self.values.pair(first, event.value)
            }
            _ => event.value,
        };
        NumberedEvent { key: key.unwrap_or(NO_KEY), value, ..event }
    }

    /// Whether `word` is the name of this key.
    fn is_key(&self, key: Option<u32>, word: Word, numbers: &Numbers<'_>) -> bool {
        key.is_some_and(|key| {
            let name = || self.key(key).map_or("", |key| &key.0);
            numbers.keys[word.index()] == key || numbers.words.get(word) == name()
        })
    }

    /// The name of a key as a value.
    fn form(&mut self, name: &str, spelling: Spelling) -> Symbol {
        match spelling {
            Spelling::Text => self.values.intern_str(name),
            Spelling::Keyword => self.values.intern_str(&format!(":{name}")),
            Spelling::Int => self.values.intern_int(name.parse().expect("the parser has read this number")),
        }
    }

    #[inline(always)]
    fn number(&mut self, client: &Client, numbers: &mut Numbers<'_>) -> NumberedEvent {
        let Numbers { words, keys, reasons, nodes, values } = numbers;
        let Tables { keys: all_keys, reasons: all_reasons, nodes: all_nodes, .. } = &mut self.tables;
        let key = |name: &str| if name.is_empty() { NO_KEY } else { all_keys.number(name) };
        NumberedEvent {
            process: client.process,
            edge: client.edge,
            f: client.f,
            key: client.key.map_or(NO_KEY, |word| number(words, word, keys, key)),
            value: values.item(client.value),
            reason: client.error.map(|word| number(words, word, reasons, |name| all_reasons.number(name))),
            saw: client.saw.map(|saw| values.item(saw)),
            node: client
                .node
                .map_or(NO_NODE, |word| node(number(words, word, nodes, |name| all_nodes.number(name)))),
        }
    }
}

/// The number of `word`, which is computed the first time.
#[inline]
fn number(words: &Words, word: Word, numbers: &mut [u32], of: impl FnOnce(&str) -> u32) -> u32 {
    let known = &mut numbers[word.index()];
    if *known == NONE {
        *known = of(words.get(word));
    }
    *known
}
