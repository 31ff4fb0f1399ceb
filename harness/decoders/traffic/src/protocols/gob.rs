//! Go's `encoding/gob`, and `net/rpc` on top of it. A stream describes each type before its first value, so fields have their names.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::{Map, Value};

use super::{Conversation, Frame, reply_to};
use crate::payload::{DECODED_BYTES_MAX, Payloads};

// The types that every stream knows.
const BOOL: i64 = 1;
const INT: i64 = 2;
const UINT: i64 = 3;
const FLOAT: i64 = 4;
const BYTES: i64 = 5;
const STRING: i64 = 6;
const COMPLEX: i64 = 7;
const INTERFACE: i64 = 8;

// The types in which other types are described.
const WIRE_TYPE: i64 = 16;
const SEQUENCE_TYPE: i64 = 17;
const COMMON_TYPE: i64 = 18;
const STRUCT_TYPE: i64 = 20;
const FIELD_TYPE: i64 = 21;
const FIELD_TYPES: i64 = 22;
const MAP_TYPE: i64 = 23;
const OPAQUE_TYPE: i64 = 24;
const FIRST_USER_TYPE: i64 = 64;

const NESTING_MAX: usize = 32;
const FIELDS_MAX: usize = 256;
const NAME_BYTES_MAX: usize = 256;

/// A value has at most so many parts, because omitted fields take no bytes.
const PARTS_MAX: usize = 1 << 18;

#[derive(Debug)]
enum Type {
    Struct {
        name: String,
        fields: Vec<(String, i64)>,
    },
    /// An array or a slice.
    Sequence {
        element: i64,
    },
    Map {
        key: i64,
        element: i64,
    },
    /// It has an encoding of its own.
    Opaque,
}

struct Reader<'a, 'b> {
    /// What is left of the current message of gob.
    message: &'a [u8],
    /// The messages after it.
    rest: &'a [u8],
    types: BTreeMap<i64, Rc<Type>>,
    payloads: Payloads<'b>,
    parts_left: usize,
}

/// A value at the top of a stream.
struct Item {
    type_name: Option<String>,
    value: Value,
}

pub(super) fn decode(bytes: &[u8], conversation: &mut Conversation<'_>, frames: &mut Vec<Frame>) -> usize {
    let Some(mut reader) = Reader::of(bytes, conversation.payloads) else { return 0 };
    let mut start = 0;
    while let Some(Item { type_name, value }) = reader.item() {
        let Some((kind, content)) = reader.call_or_value(type_name, value) else { break };
        let end = bytes.len() - reader.rest.len();
        frames.push(match kind {
            Some(kind) => Frame::named(start..end, &kind, &content),
            None => Frame::of(start..end, content),
        });
        start = end;
    }
    start
}

/// The values of a whole stream that is the body of another message.
pub(crate) fn values(bytes: &[u8], payloads: Payloads<'_>) -> Option<Value> {
    let mut reader = Reader::of(bytes, payloads)?;
    let mut values = Vec::new();
    while !reader.rest.is_empty() {
        values.push(reader.item()?.value);
    }
    if values.len() == 1 { values.pop() } else { Some(Value::Array(values)) }
}

impl<'a, 'b> Reader<'a, 'b> {
    /// `None` unless the `bytes` begin with the description of a type.
    fn of(bytes: &'a [u8], payloads: Payloads<'b>) -> Option<Self> {
        let mut reader = Self { message: &[], rest: bytes, types: BTreeMap::new(), payloads, parts_left: 0 };
        reader.next_message()?;
        if -FIRST_USER_TYPE < take_int(&mut reader.message)? {
            return None;
        }
        Some(Self { message: &[], rest: bytes, types: types_of_types(), ..reader })
    }

    /// The kind and the content of a message that begins with `value`. In net/rpc that is a header, and the body follows.
    fn call_or_value(&mut self, type_name: Option<String>, value: Value) -> Option<(Option<String>, Value)> {
        let Some(method) = value["ServiceMethod"].as_str() else { return Some((type_name, value)) };
        let body = self.item()?.value;
        Some(match (type_name.as_deref(), value.get("Error")) {
            (_, Some(error)) => (Some(reply_to(method)), Value::from_iter([("error", error.clone())])),
            (Some("Response"), None) => (Some(reply_to(method)), body),
            (_, None) => (Some(method.to_owned()), body),
        })
    }

    fn item(&mut self) -> Option<Item> {
        self.message = &[];
        self.parts_left = PARTS_MAX;
        let id = self.type_of_next_value()?;
        let value = self.whole_value(id, 0)?;
        let type_name = match self.types.get(&id).map(Rc::as_ref) {
            Some(Type::Struct { name, .. }) if !name.is_empty() => Some(name.clone()),
            Some(_) | None => None,
        };
        self.message.is_empty().then_some(Item { type_name, value })
    }

    /// Reads the descriptions of types up to the next value.
    fn type_of_next_value(&mut self) -> Option<i64> {
        loop {
            if self.message.is_empty() {
                self.next_message()?;
            }
            let id = take_int(&mut self.message)?;
            if 0 <= id {
                return Some(id);
            }
            let id = id.checked_neg().filter(|id| FIRST_USER_TYPE <= *id)?;
            let described = Type::of(&self.value(WIRE_TYPE, 0)?)?;
            self.types.insert(id, Rc::new(described));
            // Within an interface, the length of the next part follows.
            if !self.message.is_empty() {
                take_uint(&mut self.message)?;
            }
        }
    }

    fn next_message(&mut self) -> Option<()> {
        let length = take_length(&mut self.rest).filter(|length| (1..=DECODED_BYTES_MAX).contains(length))?;
        self.message = self.rest.split_off(..length)?;
        Some(())
    }

    /// A value other than a struct is sent as the only field of one.
    fn whole_value(&mut self, id: i64, depth: usize) -> Option<Value> {
        if !matches!(self.types.get(&id).map(Rc::as_ref), Some(Type::Struct { .. })) {
            take_uint(&mut self.message).filter(|delta| *delta == 0)?;
        }
        self.value(id, depth)
    }

    fn value(&mut self, id: i64, depth: usize) -> Option<Value> {
        if depth >= NESTING_MAX {
            return None;
        }
        self.parts_left = self.parts_left.checked_sub(1)?;
        Some(match id {
            BOOL => (take_uint(&mut self.message)? != 0).into(),
            INT => take_int(&mut self.message)?.into(),
            UINT => take_uint(&mut self.message)?.into(),
            FLOAT => f64::from_bits(take_uint(&mut self.message)?.swap_bytes()).into(),
            COMPLEX => Value::Array(vec![self.value(FLOAT, depth)?, self.value(FLOAT, depth)?]),
            BYTES => self.payloads.nested(take_bytes(&mut self.message)?),
            STRING => String::from_utf8_lossy(take_bytes(&mut self.message)?).into(),
            INTERFACE => self.interface(depth + 1)?,
            _ => match &*Rc::clone(self.types.get(&id)?) {
                Type::Struct { fields, .. } => self.fields(fields, depth + 1)?,
                Type::Sequence { element } => {
                    let count = take_length(&mut self.message)?;
                    (0..count).map(|_| self.value(*element, depth + 1)).collect::<Option<_>>()?
                }
                Type::Map { key, element } => self.map(*key, *element, depth + 1)?,
                Type::Opaque => self.payloads.nested(take_bytes(&mut self.message)?),
            },
        })
    }

    /// A field with its zero value is not sent. A reader wants to see `Success=false`.
    fn fields(&mut self, fields: &[(String, i64)], depth: usize) -> Option<Value> {
        self.parts_left = self.parts_left.checked_sub(fields.len())?;
        let mut values = Vec::from_iter(fields.iter().map(|(_, id)| zero_of(*id)));
        let mut next = 0_usize;
        while let Some(skipped) = take_length(&mut self.message)?.checked_sub(1) {
            let index = next.checked_add(skipped)?;
            values[index] = Some(self.value(fields.get(index)?.1, depth)?);
            next = index + 1;
        }
        Some(
            fields.iter().zip(values).filter_map(|((name, _), value)| Some((name.clone(), value?))).collect(),
        )
    }

    fn map(&mut self, key: i64, element: i64, depth: usize) -> Option<Value> {
        let mut entries = Map::new();
        for _ in 0..take_length(&mut self.message)? {
            let name = match self.value(key, depth)? {
                Value::String(name) => name,
                other => crate::content::text(&other),
            };
            entries.insert(name, self.value(element, depth)?);
        }
        Some(Value::Object(entries))
    }

    fn interface(&mut self, depth: usize) -> Option<Value> {
        let type_name = take_bytes(&mut self.message)?;
        if type_name.is_empty() {
            return Some(Value::Null);
        }
        let id = self.type_of_next_value()?;
        take_length(&mut self.message)?;
        self.whole_value(id, depth)
    }
}

impl Type {
    /// `description` is a value of [`WIRE_TYPE`].
    fn of(description: &Value) -> Option<Self> {
        let (kind, parts) = description.as_object()?.iter().next()?;
        let name_of = |part: &Value| {
            Some(part["name"].as_str().unwrap_or_default().to_owned())
                .filter(|name| name.len() <= NAME_BYTES_MAX)
        };
        Some(match kind.as_str() {
            "array" | "slice" => Self::Sequence { element: parts["element"].as_i64()? },
            "map" => Self::Map { key: parts["key"].as_i64()?, element: parts["element"].as_i64()? },
            "struct" => {
                let fields = parts["fields"].as_array().map_or(&[][..], Vec::as_slice);
                if FIELDS_MAX < fields.len() {
                    return None;
                }
                let fields = fields.iter().map(|field| name_of(field).zip(field["id"].as_i64()));
                Self::Struct { name: name_of(&parts["common"])?, fields: fields.collect::<Option<_>>()? }
            }
            _ => Self::Opaque,
        })
    }
}

fn types_of_types() -> BTreeMap<i64, Rc<Type>> {
    let kinds = [
        ("array", SEQUENCE_TYPE),
        ("slice", SEQUENCE_TYPE),
        ("struct", STRUCT_TYPE),
        ("map", MAP_TYPE),
        ("gob", OPAQUE_TYPE),
        ("binary", OPAQUE_TYPE),
        ("text", OPAQUE_TYPE),
    ];
    let common = ("common", COMMON_TYPE);
    BTreeMap::from([
        (WIRE_TYPE, struct_with(&kinds)),
        (SEQUENCE_TYPE, struct_with(&[common, ("element", INT), ("length", INT)])),
        (COMMON_TYPE, struct_with(&[("name", STRING), ("id", INT)])),
        (STRUCT_TYPE, struct_with(&[common, ("fields", FIELD_TYPES)])),
        (FIELD_TYPE, struct_with(&[("name", STRING), ("id", INT)])),
        (FIELD_TYPES, Rc::new(Type::Sequence { element: FIELD_TYPE })),
        (MAP_TYPE, struct_with(&[common, ("key", INT), ("element", INT)])),
        (OPAQUE_TYPE, struct_with(&[common])),
    ])
}

fn struct_with(fields: &[(&str, i64)]) -> Rc<Type> {
    let fields = fields.iter().map(|(name, id)| ((*name).to_owned(), *id)).collect();
    Rc::new(Type::Struct { name: String::new(), fields })
}

fn zero_of(id: i64) -> Option<Value> {
    match id {
        BOOL => Some(false.into()),
        INT | UINT => Some(0.into()),
        _ => None,
    }
}

/// A small number is one byte. Before a larger one stands the negated count of its bytes.
fn take_uint(bytes: &mut &[u8]) -> Option<u64> {
    let first = *bytes.split_off_first()?;
    if first < 0x80 {
        return Some(first.into());
    }
    let digits = bytes.split_off(..usize::from(first.wrapping_neg())).filter(|digits| digits.len() <= 8)?;
    Some(digits.iter().fold(0, |number, digit| number << 8 | u64::from(*digit)))
}

/// The lowest bit says whether the others are complemented.
fn take_int(bytes: &mut &[u8]) -> Option<i64> {
    let bits = take_uint(bytes)?;
    let magnitude = (bits >> 1).cast_signed();
    Some(if bits & 1 == 1 { !magnitude } else { magnitude })
}

fn take_length(bytes: &mut &[u8]) -> Option<usize> {
    take_uint(bytes)?.try_into().ok()
}

fn take_bytes<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = take_length(bytes)?;
    bytes.split_off(..length)
}
