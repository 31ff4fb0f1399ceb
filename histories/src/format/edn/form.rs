//! Parses whatever Clojure prints in a history, and JSON.
//!
//! A value without a form in JSON keeps its notation, so that it differs from all others: `##Inf`, `\\a`, `#"regex"`, `#inst "2024"`.
//! A symbol or a ratio gets a quote in front, because `'a` is not `"a"`. Tags of maps and sequences are ignored.

use std::borrow::Cow;

use serde_json::{Map, Number, Value};

use crate::values::{FLOAT_END, Item, NUMBER_TOO_LARGE, Symbol, Values};

/// A value of EDN.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::format) enum Form<'a> {
    Nil,
    Bool(bool),
    Int(i64),
    /// A number that does not fit into an [`i64`].
    Large(u64),
    Float(f64),
    Text(Cow<'a, str>),
    /// Without its colon.
    Keyword(&'a str),
    /// Also a ratio.
    Symbol(&'a str),
    /// Any other value without a form in JSON, as it was printed.
    Notation(&'a str),
    /// A vector, a list or a set.
    Sequence(Vec<Self>),
    Map(Vec<(Self, Self)>),
}

/// The deepest nesting.
const DEPTH_MAX: usize = 64;

impl Form<'_> {
    /// The value for a history. A keyword becomes a string with its colon, and so differs from the string `"a"`.
    pub(in crate::format) fn item(&self, values: &mut Values) -> Item {
        match self {
            Self::Sequence(elements) => Self::list(elements, values),
            _ => self.symbol(values).into(),
        }
    }

    /// The values as an array.
    pub(in crate::format) fn list(elements: &[Self], values: &mut Values) -> Item {
        let from = values.open_list();
        for element in elements {
            let element = element.symbol(values);
            values.push_element(element);
        }
        values.close_list(from)
    }

    pub(in crate::format) fn symbol(&self, values: &mut Values) -> Symbol {
        match self {
            Self::Nil => Symbol::NULL,
            Self::Int(number) => values.intern_int(*number),
            Self::Text(text) => values.intern_str(text),
            Self::Symbol(name) => values.intern_str(&format!("'{name}")),
            Self::Notation(text) => values.intern_str(text),
            Self::Keyword(name) => values.intern_str(&format!(":{name}")),
            Self::Sequence(items) => {
                let elements: Vec<Symbol> = items.iter().map(|item| item.symbol(values)).collect();
                values.intern_array(&elements)
            }
            Self::Map(_) | Self::Bool(_) | Self::Large(_) | Self::Float(_) => values.intern(&self.json()),
        }
    }

    /// The value as JSON.
    pub(in crate::format) fn json(&self) -> Value {
        match self {
            Self::Nil => Value::Null,
            Self::Bool(it) => Value::Bool(*it),
            Self::Int(number) => Value::from(*number),
            Self::Large(number) => Value::from(*number),
            Self::Float(number) => Number::from_f64(*number).map_or(Value::Null, Value::Number),
            Self::Text(text) => Value::from(text.as_ref()),
            Self::Symbol(name) => Value::from(format!("'{name}")),
            Self::Notation(text) => Value::from(*text),
            Self::Keyword(name) => Value::from(format!(":{name}")),
            Self::Sequence(items) => items.iter().map(Self::json).collect(),
            Self::Map(pairs) => Value::Object(
                pairs
                    .iter()
                    .map(|(key, value)| (key.text().into_owned(), value.json()))
                    .collect::<Map<_, _>>(),
            ),
        }
    }

    /// The value as a name.
    pub(in crate::format) fn text(&self) -> Cow<'_, str> {
        match self {
            Self::Text(text) => Cow::Borrowed(text),
            Self::Keyword(name) | Self::Symbol(name) | Self::Notation(name) => Cow::Borrowed(name),
            other => Cow::Owned(other.json().to_string()),
        }
    }
}

/// Finds the end of events by counting brackets. If there are brackets around all events, they are replaced by blanks, so that each event
/// is read separately.
#[derive(Debug, Default)]
pub(in crate::format) struct Balance {
    depth: u64,
    is_in_string: bool,
    /// The bracket that closes the vector around all events.
    around: Option<u8>,
}

impl Balance {
    /// For a text in which brackets belong to a value.
    pub(in crate::format) fn of_value() -> Self {
        Self { around: Some(0), ..Self::default() }
    }

    pub(in crate::format) fn feed(&mut self, line: &mut [u8]) {
        let mut at = 0;
        while let Some(byte) = line.get_mut(at) {
            at += 1;
            match *byte {
                b'\\' => at += 1,
                b'"' => self.is_in_string = !self.is_in_string,
                _ if self.is_in_string => {}
                b'[' | b'(' if self.depth == 0 && self.around.is_none() => {
                    self.around = Some(if *byte == b'[' { b']' } else { b')' });
                    *byte = b' ';
                }
                b'{' | b'[' | b'(' => self.depth += 1,
                close @ (b']' | b')') if self.depth == 0 && self.around == Some(close) => {
                    self.around = None;
                    *byte = b' ';
                }
                b'}' | b']' | b')' => self.depth = self.depth.saturating_sub(1),
                b';' => return,
                _ => {}
            }
        }
    }

    /// Whether no event is open.
    pub(in crate::format) const fn is_even(&self) -> bool {
        self.depth == 0 && !self.is_in_string
    }

    /// Whether the vector around all events is open.
    pub(super) const fn is_inside(&self) -> bool {
        self.around.is_some()
    }
}

pub(in crate::format) fn parse_all(text: &str) -> Result<Vec<Form<'_>>, String> {
    let mut parser = Parser { rest: text, depth: 0 };
    let mut forms = Vec::new();
    while let Some(form) = parser.form()? {
        forms.push(form);
    }
    parser.skip_blanks();
    if parser.rest.is_empty() { Ok(forms) } else { Err(parser.unexpected()) }
}

/// The first value, if there is one, and the text after it.
pub(in crate::format) fn parse_first(text: &str) -> Result<(Option<Form<'_>>, &str), String> {
    let mut parser = Parser { rest: text, depth: 0 };
    parser.form().map(|form| (form, parser.rest))
}

/// Whether `text` is not wrong, but ends too early.
pub(in crate::format) fn is_cut(text: &str) -> bool {
    let mut parser = Parser { rest: text, depth: 0 };
    loop {
        match parser.form() {
            Ok(Some(_)) => {}
            Ok(None) => return false,
            Err(_) => return parser.rest.is_empty(),
        }
    }
}

struct Parser<'a> {
    rest: &'a str,
    depth: usize,
}

impl<'a> Parser<'a> {
    /// The next value; none at the end or before a closing bracket.
    fn form(&mut self) -> Result<Option<Form<'a>>, String> {
        self.skip_blanks();
        let Some(first) = self.rest.chars().next() else {
            return Ok(None);
        };
        match first {
            '}' | ']' | ')' => Ok(None),
            '{' => self.nested(Self::map).map(Some),
            '[' => self.nested(|parser| parser.sequence(']')).map(Some),
            '(' => self.nested(|parser| parser.sequence(')')).map(Some),
            '"' => self.string().map(Some),
            '#' => self.nested(Self::dispatch),
            '^' => self.nested(Self::without_metadata),
            '\\' => self.character().map(Some),
            _ => self.atom().map(Some),
        }
    }

    fn nested<T>(&mut self, inner: impl FnOnce(&mut Self) -> Result<T, String>) -> Result<T, String> {
        if self.depth == DEPTH_MAX {
            return Err(format!("nested more than {DEPTH_MAX} deep"));
        }
        self.depth += 1;
        let result = inner(self);
        self.depth -= 1;
        result
    }

    fn skip_blanks(&mut self) {
        loop {
            self.rest = self.rest.trim_start_matches(|char: char| char.is_whitespace() || char == ',');
            if !self.rest.starts_with(';') {
                return;
            }
            self.rest = self.rest.split_once('\n').map_or("", |(_, rest)| rest);
        }
    }

    fn bump(&mut self, bytes: usize) -> &'a str {
        let (head, rest) = self.rest.split_at(bytes);
        self.rest = rest;
        head
    }

    fn sequence(&mut self, close: char) -> Result<Form<'a>, String> {
        self.bump(1);
        let mut items = Vec::new();
        while let Some(item) = self.form()? {
            items.push(item);
        }
        self.close(close)?;
        Ok(Form::Sequence(items))
    }

    fn map(&mut self) -> Result<Form<'a>, String> {
        self.bump(1);
        let mut pairs = Vec::new();
        while let Some(key) = self.form()? {
            if matches!(key, Form::Text(_)) {
                self.skip_json_colon();
            }
            let value = self.form()?.ok_or("a map has a key without a value")?;
            pairs.push((key, value));
        }
        self.close('}')?;
        Ok(Form::Map(pairs))
    }

    /// In JSON a colon follows the key. In EDN it would be the beginning of a keyword, after a blank.
    fn skip_json_colon(&mut self) {
        let after_blanks = self.rest.trim_start();
        let is_separator =
            |rest: &str| rest.strip_prefix(':').is_some_and(|rest| !rest.starts_with(is_letter));
        if self.rest.starts_with(':') || is_separator(after_blanks) {
            self.rest = &after_blanks[1..];
        }
    }

    fn close(&mut self, bracket: char) -> Result<(), String> {
        if !self.rest.starts_with(bracket) {
            return Err(self.unexpected());
        }
        self.bump(1);
        Ok(())
    }

    /// Parses the value after `^{..}` or `^:key`.
    fn without_metadata(&mut self) -> Result<Option<Form<'a>>, String> {
        self.bump(1);
        self.form()?;
        self.form()
    }

    /// Parses what a `#` begins: a set, something to ignore, a value with a notation of its own, or one with a tag.
    fn dispatch(&mut self) -> Result<Option<Form<'a>>, String> {
        let whole = self.rest;
        self.bump(1);
        match self.rest.chars().next() {
            Some('{') => return self.sequence('}').map(Some),
            Some('_') => {
                self.bump(1);
                self.form()?;
                return self.form();
            }
            Some('"') => drop(self.regex()?),
            Some('<') => self.unreadable()?,
            Some('#' | '\'') => drop(self.name()),
            Some(_) | None => {
                let tag = self.name();
                return Ok(match self.form()? {
                    Some(Form::Text(_)) => Some(Form::Notation(before(whole, self.rest))),
                    Some(map @ Form::Map(_)) if tag.starts_with(':') => {
                        Some(Form::Map(vec![(Form::Keyword(&tag[1..]), map)]))
                    }
                    other => other,
                });
            }
        }
        Ok(Some(Form::Notation(before(whole, self.rest))))
    }

    /// Skips what old versions of Clojure print for an object: `#<Atom@1f: 0>`.
    fn unreadable(&mut self) -> Result<(), String> {
        let mut open = 0;
        let mut last = ' ';
        for (at, char) in self.rest.char_indices() {
            match char {
                '<' => open += 1,
                '>' if !matches!(last, '-' | '=') => open -= 1,
                _ => {}
            }
            if open == 0 {
                self.bump(at + 1);
                return Ok(());
            }
            last = char;
        }
        Err(self.end("an object does not end"))
    }

    /// Skips a regular expression. Its escapes have no meaning here, but may contain a quote.
    fn regex(&mut self) -> Result<(), String> {
        let mut chars = self.rest.char_indices().skip(1);
        while let Some((at, char)) = chars.next() {
            match char {
                '\\' => drop(chars.next()),
                '"' => {
                    self.bump(at + 1);
                    return Ok(());
                }
                _ => {}
            }
        }
        Err(self.end("a regular expression does not end"))
    }

    fn string(&mut self) -> Result<Form<'a>, String> {
        self.bump(1);
        // Most strings have no escapes and need no copy.
        if let Some(end) = self.rest.find(['"', '\\']).filter(|&end| self.rest.as_bytes()[end] == b'"') {
            let text = &self.bump(end + 1)[..end];
            return Ok(Form::Text(Cow::Borrowed(text)));
        }
        let mut text = String::new();
        let mut chars = self.rest.char_indices();
        while let Some((at, char)) = chars.next() {
            match char {
                '"' => {
                    self.bump(at + 1);
                    return Ok(Form::Text(Cow::Owned(text)));
                }
                '\\' => match escaped(&mut chars) {
                    Some(char) => text.push(char),
                    None if chars.as_str().is_empty() => break,
                    None => return Err("a string has an unknown escape".to_owned()),
                },
                other => text.push(other),
            }
        }
        Err(self.end("a string does not end"))
    }

    /// Parses `\\a` or `\\newline`. The first character may be one that would end a name.
    fn character(&mut self) -> Result<Form<'a>, String> {
        let whole = self.rest;
        self.bump(1);
        let first = self.rest.chars().next().ok_or("a character is missing")?;
        self.bump(first.len_utf8());
        self.name();
        Ok(Form::Notation(before(whole, self.rest)))
    }

    /// Takes everything up to a blank, a bracket or a quote.
    fn name(&mut self) -> &'a str {
        let length = self.rest.find(is_end_of_atom).unwrap_or(self.rest.len());
        self.bump(length)
    }

    fn atom(&mut self) -> Result<Form<'a>, String> {
        let whole = self.rest;
        let atom = self.name();
        if atom.is_empty() {
            return Err(self.unexpected());
        }
        Ok(match atom {
            "nil" | "null" => Form::Nil,
            "true" => Form::Bool(true),
            "false" => Form::Bool(false),
            _ => match atom.strip_prefix(':') {
                Some(name) => Form::Keyword(name),
                None => number(atom).inspect_err(|_| self.rest = whole)?.unwrap_or(Form::Symbol(atom)),
            },
        })
    }

    /// The error for a value that the end of the text cuts off.
    fn end(&mut self, reason: &str) -> String {
        self.rest = "";
        reason.to_owned()
    }

    fn unexpected(&self) -> String {
        match self.rest.chars().next() {
            Some(char) => format!("unexpected `{}`", char.escape_default()),
            None => "it ends too early".to_owned(),
        }
    }
}

/// The part of `whole` in front of its end `rest`.
fn before<'a>(whole: &'a str, rest: &str) -> &'a str {
    &whole[..whole.len() - rest.len()]
}

fn is_letter(char: char) -> bool {
    char.is_alphabetic()
}

fn is_end_of_atom(char: char) -> bool {
    char.is_whitespace() || matches!(char, ',' | '"' | '{' | '}' | '[' | ']' | '(' | ')' | ';')
}

/// The number, if `atom` is one. A number must not be rounded, because it could become equal to another one: then it keeps its notation.
fn number(atom: &str) -> Result<Option<Form<'_>>, String> {
    let digits = atom.strip_suffix(['N', 'M']).unwrap_or(atom);
    let unsigned = digits.trim_start_matches(['-', '+']);
    if !unsigned.starts_with(|char: char| char.is_ascii_digit()) {
        return Ok(None);
    }
    if let Ok(number) = digits.parse() {
        return Ok(Some(Form::Int(number)));
    }
    if let Ok(number) = digits.parse() {
        return Ok(Some(Form::Large(number)));
    }
    if unsigned.bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok(Some(Form::Notation(digits.trim_start_matches('+'))));
    }
    match digits.parse::<f64>() {
        Ok(number) if DIGITS_MAX < significant_digits(digits) && number.abs() < FLOAT_END => {
            Ok(Some(Form::Notation(atom)))
        }
        Ok(number) if number.abs() < FLOAT_END => Ok(Some(Form::Float(number))),
        Ok(_) => Err(NUMBER_TOO_LARGE.to_owned()),
        Err(_) => Ok(None),
    }
}

/// A float is printed with no more digits than this.
const DIGITS_MAX: usize = 17;

fn significant_digits(number: &str) -> usize {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    let digits = mantissa.trim_start_matches(['-', '+', '0', '.']);
    digits.bytes().filter(u8::is_ascii_digit).count()
}

fn escaped(chars: &mut std::str::CharIndices<'_>) -> Option<char> {
    Some(match chars.next()?.1 {
        'n' => '\n',
        't' => '\t',
        'r' => '\r',
        'b' => '\u{8}',
        'f' => '\u{c}',
        'u' => {
            let first = utf_16_unit(chars)?;
            let pair = if !(0xd800..0xdc00).contains(&first) {
                vec![first]
            } else if let (Some((_, '\\')), Some((_, 'u'))) = (chars.next(), chars.next()) {
                vec![first, utf_16_unit(chars)?]
            } else {
                return None;
            };
            char::decode_utf16(pair).next()?.ok()?
        }
        char @ ('"' | '\\' | '/') => char,
        _ => return None,
    })
}

/// The number of four hexadecimal digits.
fn utf_16_unit(chars: &mut std::str::CharIndices<'_>) -> Option<u16> {
    let digits: String = chars.by_ref().take(4).map(|(_, char)| char).collect();
    if digits.len() == 4 { u16::from_str_radix(&digits, 16).ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn check(text: &str, expected: &Value) {
        let forms = parse_all(text).unwrap();
        assert_eq!(Value::Array(forms.iter().map(Form::json).collect()), *expected, "{text}");
    }

    #[test]
    fn forms_are_read() {
        check(
            "nil true -3 2.5 7N \"a\\\"\\u00e9\\n\" :k/w sym",
            &json!([null, true, -3, 2.5, 7, "a\"é\n", ":k/w", "'sym"]),
        );
        check(
            "18446744073709551615 -9223372036854775808 1/2 -inf -",
            &json!([u64::MAX, i64::MIN, "'1/2", "'-inf", "'-"]),
        );
        check("{:a [1, 2], \"b\" (3 #{4})} ; {", &json!([{"a": [1, 2], "b": [3, [4]]}]));
        check("{\"a\":null, \"b\" : [true], \"c\" :d}", &json!([{"a": null, "b": [true], "c": ":d"}]));
        check(
            "#jepsen.history.Op{:index 0} #_ignored 5 #inst \"2020\" \\a \\newline \\( \\\" 1",
            &json!([{"index": 0}, 5, "#inst \"2020\"", "\\a", "\\newline", "\\(", "\\\"", 1]),
        );
        check("", &json!([]));
    }

    #[test]
    fn a_value_without_a_form_in_json_keeps_its_notation() {
        for text in [
            "##Inf",
            "##-Inf",
            "##NaN",
            r#"#"a\"b{ \\""#,
            "#'jepsen.core/run!",
            "#<Atom@1f: {:a \"<b> -> c\"}>",
            "#uuid \"a b\"",
            "\\u0041",
            "0.12345678901234567891M",
            "18446744073709551616",
        ] {
            check(&format!("{{:a {text}, :b [{text}]}} 1"), &json!([{"a": text, "b": [text]}, 1]));
        }
        check("^{:line 1} [^:private a ^String b] 1", &json!([["'a", "'b"], 1]));
        check("#:db{:id 1} #object[Object 0x7 \"o\"]", &json!([{"db": {"id": 1}}, ["'Object", "'0x7", "o"]]));
        check("\"\\ud83d\\ude00\" 0.1M 1.50", &json!(["😀", 0.1, 1.5]));
    }

    #[test]
    fn a_text_that_was_cut_off_differs_from_a_wrong_one() {
        let whole = r#"{:a ["x\n\u00e9" #{1} \newline] #inst "2" #"r\"" ^:m b "k": 1.5}"#;
        for end in 1..whole.len() {
            assert!(is_cut(&whole[..end]), "{}", &whole[..end]);
        }
        assert!(!is_cut(whole));
        for wrong in ["{:a [1}", "{:a \"\\q\" ", "{:a 1e400 ", "{:a}"] {
            assert!(!is_cut(wrong), "{wrong}");
        }
    }

    #[test]
    fn defects_are_reported() {
        for (text, reason) in [
            ("{:a}", "a map has a key without a value"),
            ("[1 2", "it ends too early"),
            ("[1 }", "unexpected `}`"),
            ("\"abc", "a string does not end"),
            ("\"\\q\"", "a string has an unknown escape"),
            ("\"\\ud83d\" 1 2", "a string has an unknown escape"),
            ("#\"a", "a regular expression does not end"),
            ("-1e400", "a number of more than 64 bits; write it as a string"),
        ] {
            assert_eq!(parse_all(text).unwrap_err(), reason, "{text}");
        }
        assert_eq!(parse_all(&"[".repeat(100)).unwrap_err(), "nested more than 64 deep");
        assert_eq!(parse_all(&"#a".repeat(100)).unwrap(), [], "a tag without a value has no value");
    }
}
