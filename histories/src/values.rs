//! The values of a history. Each is stored once, so that a list of a thousand tokens takes four bytes for
//! each of them, and comparing two values compares two numbers.
//!
//! Two values have the same symbol if and only if their JSON is equal. `1` and `1.0` differ, and so do `0.0`
//! and `-0.0`. A value takes sixteen bytes, and a string its text in addition. Small integers take nothing: their symbols contain
//! them.
//!
//! The accesses of transactions are the exception. Nearly all of them differ and none is compared as a whole, so a reader may store them
//! without a lookup, in twelve bytes each.

mod access_name;
mod seed;

use std::borrow::Borrow;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Range;

use rustc_hash::FxHasher;
use serde::de::IgnoredAny;
use serde_json::{Number, Value};

use crate::lookup::Lookup;
use crate::plain::is_plain;

pub(crate) use access_name::AccessName;
pub(crate) use seed::ItemSeed;

/// A JSON value, by its number in a [`Values`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Symbol(u32);

impl Symbol {
    /// JSON's null, in every [`Values`].
    pub const NULL: Self = Self(0);

    /// An unknown value: a client chose it and lost the answer. Its JSON is null, too.
    pub const UNKNOWN: Self = Self(1);

    /// Different symbols have different numbers.
    #[must_use]
    pub const fn number(self) -> u32 {
        self.0
    }

    /// The symbol that contains `number`, if it is small.
    const fn small(number: i64) -> Option<Self> {
        if 0 <= number && number < (LISTS_FROM - SMALL_FROM) as i64 {
            Some(Self(SMALL_FROM + number as u32))
        } else {
            None
        }
    }

    /// The number that the symbol contains, if it does.
    const fn small_int(self) -> Option<i64> {
        match self.0.checked_sub(SMALL_FROM) {
            Some(number) => Some(number as i64),
            None => None,
        }
    }
}

/// The argument or the answer of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Datum<'a> {
    /// Anything but an array.
    One(Symbol),
    /// The elements of an array.
    Many(&'a [Symbol]),
}

impl Datum<'_> {
    /// JSON's null.
    pub const NULL: Self = Self::One(Symbol::NULL);
}

/// A [`Datum`], by its number in a [`Values`]. Equal items are equal data; different items can also be equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Item(u32);

impl Item {
    /// JSON's null.
    pub const NULL: Self = Self(Symbol::NULL.0);

    pub(crate) const UNKNOWN: Self = Self(Symbol::UNKNOWN.0);

    pub(crate) const fn is_list(self) -> bool {
        self.0 >= LISTS_FROM
    }

    pub(crate) const fn number(self) -> u32 {
        self.0
    }

    pub(crate) const fn numbered(number: u32) -> Self {
        Self(number)
    }
}

impl From<Symbol> for Item {
    fn from(symbol: Symbol) -> Self {
        Self(symbol.0)
    }
}

/// The range of floats. A larger number could be rounded to another one.
pub(crate) const FLOAT_END: f64 = (1_u64 << 63) as f64;

pub(crate) const NUMBER_TOO_LARGE: &str = "a number of more than 64 bits; write it as a string";

/// The smallest number of an array; smaller numbers are symbols.
const LISTS_FROM: u32 = 1 << 31;

/// The symbol of zero. The symbols from here on are integers.
const SMALL_FROM: u32 = LISTS_FROM - (1 << 29);

/// The symbol of the first entry of [`Values::accesses`]. Smaller symbols are indexes into [`Values::kept`].
const ACCESSES_FROM: u32 = SMALL_FROM - (1 << 29);

/// All values of one history.
#[derive(Debug, Clone)]
pub struct Values {
    kept: Vec<Kept>,
    /// The texts of all strings, joined.
    texts: String,
    index: Lookup<Symbol>,
    /// The elements of all arrays, joined, and the end of each array.
    elements: Vec<Symbol>,
    ends: Vec<u64>,
    /// The elements of all arrays that are values of their own, joined.
    nested: Vec<Symbol>,
    /// The name, key and value of each access that was stored without a lookup.
    accesses: Vec<[Symbol; 3]>,
}

#[derive(Debug, Clone, PartialEq)]
enum Kept {
    Null,
    /// Only [`Symbol::UNKNOWN`].
    Unknown,
    Bool(bool),
    Int(i64),
    /// A number that does not fit into an [`i64`].
    Large(u64),
    /// The bits of a number that is not whole.
    Float(u64),
    /// A part of [`Values::texts`].
    Text {
        length: u32,
        start: u64,
    },
    /// An array inside an array, such as an access of a transaction: a part of [`Values::nested`].
    Array {
        length: u32,
        start: u64,
    },
    /// An object.
    Tree(Box<Value>),
}

impl Default for Values {
    fn default() -> Self {
        let mut values = Self {
            kept: Vec::new(),
            texts: String::new(),
            index: Lookup::default(),
            elements: Vec::new(),
            ends: Vec::new(),
            nested: Vec::new(),
            accesses: Vec::new(),
        };
        let null = values.intern_kept(Kept::Null);
        let unknown = values.intern_kept(Kept::Unknown);
        assert_eq!([null, unknown], [Symbol::NULL, Symbol::UNKNOWN], "every table begins with these");
        for name in AccessName::ALL {
            assert_eq!(values.intern_str(name.text()), name.symbol(), "the names of accesses come next");
        }
        values
    }
}

impl Values {
    /// Adds `value` if it is new.
    pub fn intern(&mut self, value: &Value) -> Symbol {
        match value {
            Value::Null => Symbol::NULL,
            Value::Bool(it) => self.intern_kept(Kept::Bool(*it)),
            Value::Number(number) => self.intern_number(number),
            Value::String(text) => self.intern_str(text),
            Value::Array(items) => {
                let elements: Vec<Symbol> = items.iter().map(|item| self.intern(item)).collect();
                self.intern_array(&elements)
            }
            Value::Object(_) => self.intern_kept(Kept::Tree(Box::new(value.clone()))),
        }
    }

    /// Adds the array of these values if it is new.
    pub(crate) fn intern_array(&mut self, elements: &[Symbol]) -> Symbol {
        let hash = hash_of_array(elements);
        if let Some(known) = self.index.find(hash, |symbol| self.array(symbol) == Some(elements)) {
            return known;
        }
        let length = u32::try_from(elements.len()).expect("an array is shorter than LINE_BYTES_MAX");
        let kept = Kept::Array { length, start: self.nested.len() as u64 };
        self.nested.extend_from_slice(elements);
        self.add(hash, kept)
    }

    /// Adds an access of a transaction, even if an equal one is there.
    #[inline]
    pub(crate) fn push_access(&mut self, parts: [Symbol; 3]) -> Symbol {
        let symbol = access_symbol(self.accesses.len());
        self.accesses.push(parts);
        symbol
    }

    /// Reserves `times` the memory that lists and accesses take now.
    pub(crate) fn reserve(&mut self, times: f64) {
        reserve(&mut self.elements, times);
        reserve(&mut self.ends, times);
        reserve(&mut self.accesses, times);
    }

    /// The elements, if the value is an array.
    #[inline]
    pub(crate) fn array(&self, symbol: Symbol) -> Option<&[Symbol]> {
        if (ACCESSES_FROM..SMALL_FROM).contains(&symbol.0) {
            return Some(&self.accesses[(symbol.0 - ACCESSES_FROM) as usize]);
        }
        match self.kept(symbol) {
            Some(&Kept::Array { length, start }) => Some(&self.nested[range(start, length)]),
            _ => None,
        }
    }

    /// Adds an integer if it is new.
    #[inline]
    pub fn intern_int(&mut self, number: i64) -> Symbol {
        Symbol::small(number).unwrap_or_else(|| self.intern_kept(Kept::Int(number)))
    }

    /// Adds a string if it is new.
    pub fn intern_str(&mut self, text: &str) -> Symbol {
        self.intern_utf8(text.as_bytes()).expect("a string is UTF-8")
    }

    /// Adds the string with these bytes if it is new; `None` if they are not UTF-8.
    pub(crate) fn intern_utf8(&mut self, text: &[u8]) -> Option<Symbol> {
        let hash = hash_of_text(text);
        match self.find_text(hash, text) {
            Some(known) => Some(known),
            None => str::from_utf8(text).ok().map(|text| {
                let kept = self.keep_text(text);
                self.add(hash, kept)
            }),
        }
    }

    /// Adds `value`, with the elements of an array separately.
    pub fn intern_item(&mut self, value: &Value) -> Item {
        match value {
            Value::Array(items) => {
                let from = self.elements.len();
                for item in items {
                    let symbol = self.intern(item);
                    self.elements.push(symbol);
                }
                self.close_list(from)
            }
            other => self.intern(other).into(),
        }
    }

    /// The same value, with an array as one value.
    pub(crate) fn joined(&mut self, item: Item) -> Item {
        self.symbol_of(item).into()
    }

    /// The symbol of the whole `item`.
    pub(crate) fn symbol_of(&mut self, item: Item) -> Symbol {
        match self.datum(item) {
            Datum::One(symbol) => symbol,
            Datum::Many(elements) => {
                let elements = elements.to_vec();
                self.intern_array(&elements)
            }
        }
    }

    /// The same value, with the elements of an array separately.
    pub(crate) fn split(&mut self, symbol: Symbol) -> Item {
        let Some(elements) = self.array(symbol) else { return symbol.into() };
        let elements = elements.to_vec();
        self.list_of(&elements)
    }

    /// The array of these values.
    pub(crate) fn list_of(&mut self, elements: &[Symbol]) -> Item {
        let from = self.open_list();
        self.elements.extend_from_slice(elements);
        self.close_list(from)
    }

    /// The array of two values.
    pub(crate) fn pair(&mut self, first: Symbol, second: Item) -> Item {
        let second = self.symbol_of(second);
        self.list_of(&[first, second])
    }

    /// The datum with this number.
    ///
    /// # Panics
    /// If the item belongs to another table.
    #[must_use]
    #[inline]
    pub fn datum(&self, item: Item) -> Datum<'_> {
        match item.0.checked_sub(LISTS_FROM) {
            None => Datum::One(Symbol(item.0)),
            Some(list) => Datum::Many(self.list(list as usize)),
        }
    }

    /// The value of a symbol.
    ///
    /// # Panics
    /// If the symbol belongs to another table.
    #[must_use]
    pub fn get(&self, symbol: Symbol) -> Value {
        if let Some(number) = symbol.small_int() {
            return Value::from(number);
        }
        if let Some(elements) = self.array(symbol) {
            return self.json(Datum::Many(elements));
        }
        match &self.kept[symbol.0 as usize] {
            Kept::Null | Kept::Unknown => Value::Null,
            Kept::Bool(it) => Value::Bool(*it),
            Kept::Int(number) => Value::from(*number),
            Kept::Large(number) => Value::from(*number),
            Kept::Float(bits) => Number::from_f64(f64::from_bits(*bits)).map_or(Value::Null, Value::Number),
            text @ Kept::Text { .. } => Value::from(self.text_of(text).unwrap_or_default()),
            Kept::Array { .. } => unreachable!("arrays were handled above"),
            Kept::Tree(tree) => Value::clone(tree),
        }
    }

    /// The text, if the value is a string.
    #[must_use]
    pub fn text(&self, symbol: Symbol) -> Option<&str> {
        self.kept(symbol).and_then(|kept| self.text_of(kept))
    }

    /// The number, if the value is an integer of 64 bits.
    #[must_use]
    pub fn int(&self, symbol: Symbol) -> Option<i64> {
        match self.kept(symbol) {
            None => symbol.small_int(),
            Some(&Kept::Int(number)) => Some(number),
            Some(
                Kept::Null
                | Kept::Unknown
                | Kept::Bool(_)
                | Kept::Large(_)
                | Kept::Float(_)
                | Kept::Text { .. }
                | Kept::Array { .. }
                | Kept::Tree(_),
            ) => None,
        }
    }

    /// The datum as JSON.
    #[must_use]
    pub fn json<'a>(&self, datum: impl Borrow<Datum<'a>>) -> Value {
        match *datum.borrow() {
            Datum::One(symbol) => self.get(symbol),
            Datum::Many(symbols) => symbols.iter().map(|&symbol| self.get(symbol)).collect(),
        }
    }

    /// The value as sentences show it: strings without quotes, unless that would look like another value.
    #[must_use]
    pub fn show(&self, symbol: Symbol) -> Show<'_> {
        match self.text(symbol) {
            _ if symbol == Symbol::UNKNOWN => Show::Text("?"),
            Some(text) => Show::Text(text),
            None => Show::Other(self.get(symbol)),
        }
    }

    /// Whether the value is a string.
    #[must_use]
    #[inline]
    pub fn is_text(&self, symbol: Symbol) -> bool {
        matches!(self.kept(symbol), Some(Kept::Text { .. }))
    }

    /// The symbol of a string that is in the table.
    #[must_use]
    pub fn find_str(&self, text: &str) -> Option<Symbol> {
        self.find_text(hash_of_text(text.as_bytes()), text.as_bytes())
    }

    /// The value, if it is true or false.
    #[must_use]
    pub fn bool(&self, symbol: Symbol) -> Option<bool> {
        match self.kept(symbol) {
            Some(&Kept::Bool(it)) => Some(it),
            _ => None,
        }
    }

    /// Adds the values of another table.
    pub(crate) fn merge(&mut self, other: &Self) -> Merged {
        let lists = u32::try_from(self.ends.len()).expect("events are limited to EVENTS_MAX");
        let last_access = access_symbol(self.accesses.len() + other.accesses.len());
        let accesses = last_access.0 - access_symbol(other.accesses.len()).0;
        let mut merged = Merged { symbols: Vec::with_capacity(other.kept.len()), lists, accesses };
        let mut elements = Vec::new();
        for kept in &other.kept {
            let symbol = match *kept {
                Kept::Text { length, start } => self.intern_str(&other.texts[range(start, length)]),
                // The elements of an array were added before it.
                Kept::Array { length, start } => {
                    elements.clear();
                    elements.extend(
                        other.nested[range(start, length)].iter().map(|element| merged.symbol(*element)),
                    );
                    self.intern_array(&elements)
                }
                _ => self.intern_kept(kept.clone()),
            };
            merged.symbols.push(symbol);
        }
        self.accesses.extend(other.accesses.iter().map(|parts| parts.map(|part| merged.symbol(part))));
        let from = self.elements.len() as u64;
        self.elements.extend(other.elements.iter().map(|&element| merged.symbol(element)));
        self.ends.extend(other.ends.iter().map(|end| from + end));
        merged
    }

    /// Removes all arrays; their items become invalid.
    pub(crate) fn forget_lists(&mut self) {
        self.elements.clear();
        self.ends.clear();
    }

    /// Begins an array. Returns the index of its first element.
    pub(crate) const fn open_list(&self) -> usize {
        self.elements.len()
    }

    /// Adds an element to the open array.
    #[inline]
    pub(crate) fn push_element(&mut self, element: Symbol) {
        self.elements.push(element);
    }

    /// Ends the array that began at `from`.
    pub(crate) fn close_list(&mut self, from: usize) -> Item {
        let begun = self.ends.last().copied().unwrap_or_default();
        assert_eq!(
            begun, from as u64,
            "arrays of an operation are closed in the order in which they are opened"
        );
        let list = u32::try_from(self.ends.len()).ok().and_then(|list| list.checked_add(LISTS_FROM));
        self.ends.push(self.elements.len() as u64);
        Item(list.expect("events are limited to EVENTS_MAX"))
    }

    /// Makes one value of the elements from `from` on, and removes them from the open array.
    pub(crate) fn close_array(&mut self, from: usize) -> Symbol {
        let mut elements = std::mem::take(&mut self.elements);
        let array = self.intern_array(&elements[from..]);
        elements.truncate(from);
        self.elements = elements;
        array
    }

    /// Drops the array that began at `from`.
    pub(crate) fn abandon_list(&mut self, from: usize) {
        self.elements.truncate(from);
    }

    fn list(&self, list: usize) -> &[Symbol] {
        let index = |end: u64| usize::try_from(end).expect("what is in memory has a place");
        let from = list.checked_sub(1).map_or(0, |before| index(self.ends[before]));
        &self.elements[from..index(self.ends[list])]
    }

    fn intern_number(&mut self, number: &Number) -> Symbol {
        match (number.as_i64(), number.as_u64()) {
            (Some(number), _) => self.intern_int(number),
            (None, Some(number)) => self.intern_kept(Kept::Large(number)),
            (None, None) => self.intern_kept(Kept::Float(number.as_f64().unwrap_or_default().to_bits())),
        }
    }

    /// The value in the table; `None` for a small number or an access.
    #[inline]
    fn kept(&self, symbol: Symbol) -> Option<&Kept> {
        if symbol.0 < ACCESSES_FROM { Some(&self.kept[symbol.0 as usize]) } else { None }
    }

    /// Adds a value other than a string or an array if it is new.
    fn intern_kept(&mut self, kept: Kept) -> Symbol {
        let hash = hash_of(&kept);
        let known = self.index.find(hash, |symbol| self.kept[symbol.0 as usize] == kept);
        known.unwrap_or_else(|| self.add(hash, kept))
    }

    #[inline]
    fn find_text(&self, hash: u64, text: &[u8]) -> Option<Symbol> {
        let is_same = |symbol: Symbol| {
            self.text_of(&self.kept[symbol.0 as usize]).is_some_and(|known| known.as_bytes() == text)
        };
        self.index.find(hash, is_same)
    }

    fn keep_text(&mut self, text: &str) -> Kept {
        let start = self.texts.len() as u64;
        self.texts.push_str(text);
        let length = u32::try_from(text.len()).expect("a string is shorter than LINE_BYTES_MAX");
        Kept::Text { length, start }
    }

    fn text_of(&self, kept: &Kept) -> Option<&str> {
        match *kept {
            Kept::Text { length, start } => Some(&self.texts[range(start, length)]),
            Kept::Null
            | Kept::Unknown
            | Kept::Bool(_)
            | Kept::Int(_)
            | Kept::Large(_)
            | Kept::Float(_)
            | Kept::Array { .. }
            | Kept::Tree(_) => None,
        }
    }

    fn add(&mut self, hash: u64, kept: Kept) -> Symbol {
        let number = u32::try_from(self.kept.len()).ok().filter(|&number| number < ACCESSES_FROM);
        let symbol = Symbol(number.expect("so many values take more than 24 GB"));
        self.kept.push(kept);
        self.index.insert(hash, symbol);
        symbol
    }
}

fn hash_of_text(text: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(text);
    hasher.finish()
}

/// Hashes two elements at a time: the lists of transactions are long.
#[inline]
fn hash_of_array(elements: &[Symbol]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_usize(elements.len());
    let (pairs, rest) = elements.as_chunks();
    for [first, second] in pairs {
        hasher.write_u64(u64::from(first.0) | u64::from(second.0) << 32);
    }
    rest.iter().for_each(|last| hasher.write_u32(last.0));
    hasher.finish()
}

#[inline]
fn access_symbol(index: usize) -> Symbol {
    assert!(index < (SMALL_FROM - ACCESSES_FROM) as usize, "so many accesses take more than 24 GB to judge");
    Symbol(ACCESSES_FROM + index as u32)
}

fn reserve<T>(items: &mut Vec<T>, times: f64) {
    let wanted = (items.len() as f64 * times) as usize;
    // Without this memory, the vector grows step by step.
    drop(items.try_reserve_exact(wanted.saturating_sub(items.len())));
}

#[inline]
fn range(start: u64, length: u32) -> Range<usize> {
    let start = usize::try_from(start).expect("what is in memory has a place");
    start..start + length as usize
}

/// Strings and arrays have functions of their own.
fn hash_of(kept: &Kept) -> u64 {
    let mut hasher = FxHasher::default();
    match kept {
        Kept::Null => 0_u8.hash(&mut hasher),
        Kept::Unknown => 1_u8.hash(&mut hasher),
        Kept::Bool(it) => it.hash(&mut hasher),
        Kept::Int(number) => number.hash(&mut hasher),
        Kept::Large(number) | Kept::Float(number) => number.hash(&mut hasher),
        Kept::Text { length, .. } | Kept::Array { length, .. } => length.hash(&mut hasher),
        Kept::Tree(tree) => tree.hash(&mut hasher),
    }
    hasher.finish()
}

/// The symbols and items of a table in another one that contains its values.
#[derive(Debug)]
pub(crate) struct Merged {
    symbols: Vec<Symbol>,
    /// The number of arrays, and of accesses, before those of the table.
    lists: u32,
    accesses: u32,
}

impl Merged {
    #[inline]
    pub(crate) fn symbol(&self, symbol: Symbol) -> Symbol {
        match symbol.0 {
            SMALL_FROM.. => symbol,
            ACCESSES_FROM.. => Symbol(symbol.0 + self.accesses),
            index => self.symbols[index as usize],
        }
    }

    #[inline]
    pub(crate) fn item(&self, item: Item) -> Item {
        if item.0 < LISTS_FROM { self.symbol(Symbol(item.0)).into() } else { Item(item.0 + self.lists) }
    }
}

/// A value in the form for sentences.
#[derive(Debug, Clone)]
pub enum Show<'a> {
    Text(&'a str),
    Other(Value),
}

/// Longer strings are shortened to this length, in characters.
const SHOWN_CHARS_MAX: usize = 60;

impl fmt::Display for Show<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) if looks_like_another_value(text) => write!(f, "\"{}\"", one_line(text)),
            Self::Text(text) => f.write_str(&one_line(text)),
            Self::Other(other) => f.write_str(&one_line(&other.to_string())),
        }
    }
}

/// Whether a string without quotes could be taken for a number, `null`, an array, or for nothing at all.
fn looks_like_another_value(text: &str) -> bool {
    text.trim() != text || text.is_empty() || serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// Shows control characters as escapes, and shortens a long text in the middle.
pub(crate) fn one_line(text: &str) -> String {
    let length = text.chars().count();
    if length <= SHOWN_CHARS_MAX {
        return text.chars().flat_map(visible).collect();
    }
    let head = text.chars().take(SHOWN_CHARS_MAX / 2);
    let tail = text.chars().skip(length - SHOWN_CHARS_MAX / 2);
    head.chain(['…']).chain(tail).flat_map(visible).collect()
}

fn visible(char: char) -> impl Iterator<Item = char> {
    let escaped = (!is_plain(char)).then(|| char.escape_default());
    let plain = is_plain(char).then_some(char);
    escaped.into_iter().flatten().chain(plain)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::de::DeserializeSeed;
    use serde_json::json;

    fn read(values: &mut Values, text: &str) -> Item {
        ItemSeed(values).deserialize(&mut serde_json::Deserializer::from_str(text)).unwrap()
    }

    #[test]
    fn values_have_the_same_symbol_exactly_if_they_are_equal() {
        let mut values = Values::default();
        let texts = [
            "null",
            "1",
            "1.0",
            "\"1\"",
            "true",
            "\"a\\nb\"",
            "\"\"",
            "{\"a\":[1]}",
            "-1",
            "18446744073709551615",
            "536870911",
            "536870912",
            "-0.0",
            "0.0",
            "0",
            "false",
        ];
        let items: Vec<Item> = texts.iter().map(|text| read(&mut values, text)).collect();
        for (index, text) in texts.iter().enumerate() {
            let value: Value = serde_json::from_str(text).unwrap();
            assert_eq!(values.json(values.datum(items[index])), value);
            assert_eq!(values.intern_item(&value), items[index], "{text}");
            assert_eq!(items.iter().position(|item| *item == items[index]), Some(index), "{text}");
        }
    }

    #[test]
    fn arrays_are_stored_by_their_elements() {
        let mut values = Values::default();
        for text in ["[]", "[[1],2,null]", "[\"a\",\"b\"]", "[]"] {
            let value: Value = serde_json::from_str(text).unwrap();
            let read = read(&mut values, text);
            let interned = values.intern_item(&value);
            assert_eq!(values.datum(read), values.datum(interned), "{text}");
            assert_eq!(values.json(values.datum(read)), value);
        }
    }

    #[test]
    fn accesses_keep_their_parts_when_tables_are_merged() {
        let table = |key: &str| {
            let mut values = Values::default();
            let parts =
                [AccessName::ReadText.symbol(), values.intern_str(key), values.intern(&json!([1, "a"]))];
            let access = values.push_access(parts);
            let transaction = values.list_of(&[access]);
            (values, transaction)
        };
        let (mut all, first) = table("x");
        let (part, second) = table("y");
        let second = all.merge(&part).item(second);
        assert_eq!(all.json(all.datum(first)), json!([["r", "x", [1, "a"]]]));
        assert_eq!(all.json(all.datum(second)), json!([["r", "y", [1, "a"]]]));
    }

    #[test]
    fn an_incomplete_array_leaves_nothing_behind() {
        let mut values = Values::default();
        let seed = ItemSeed(&mut values);
        seed.deserialize(&mut serde_json::Deserializer::from_str("[1,2,")).unwrap_err();
        let item = read(&mut values, "[3]");
        assert_eq!(values.json(values.datum(item)), json!([3]));
    }

    #[test]
    fn a_value_takes_sixteen_bytes() {
        assert_eq!(size_of::<Kept>(), 16);
    }

    #[test]
    fn long_strings_are_shortened_in_the_middle() {
        let mut values = Values::default();
        let symbol = values.intern(&json!("é".repeat(100)));
        assert_eq!(values.show(symbol).to_string().chars().count(), SHOWN_CHARS_MAX + 1);
        assert_eq!(values.show(Symbol::NULL).to_string(), "null");
        for (value, shown) in
            [(json!(3), "3"), (json!("3"), "\"3\""), (json!("t3"), "t3"), (json!(""), "\"\"")]
        {
            let symbol = values.intern(&value);
            assert_eq!(values.show(symbol).to_string(), shown);
        }
        assert_eq!(one_line("a\nb\u{7f}"), "a\\nb\\u{7f}");
    }
}
