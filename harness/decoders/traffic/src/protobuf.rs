//! Protocol Buffers. Fields have their numbers, or their names if a [`Schema`](schema::Schema) has the type of their message.

pub(crate) mod schema;
pub(crate) mod wire;

use serde_json::{Map, Value};

use self::schema::{FieldType, MessageType, Scalar};
use self::wire::{Field, Fields, WireValue, take_varint};
use crate::payload::Payloads;
use crate::protocols::Side;

/// Bytes that have a field with a higher number are more likely something else.
const PLAUSIBLE_NUMBER_MAX: u64 = 2_047;

/// The fields of `bytes`, if they look as an encoder would have written them: in the order of their numbers.
pub(crate) fn plausible_fields(bytes: &[u8]) -> Option<Fields<'_>> {
    let fields = Fields::parse(bytes)?;
    let are_numbers_usual = fields.0.iter().all(|field| (1..=PLAUSIBLE_NUMBER_MAX).contains(&field.number));
    (are_numbers_usual && !fields.0.is_empty() && fields.0.is_sorted_by_key(|field| field.number))
        .then_some(fields)
}

pub(crate) fn by_numbers(fields: &[Field<'_>], payloads: Payloads<'_>) -> Value {
    object(fields.iter().map(|field| (field.number.to_string(), untyped(field.value, payloads))))
}

/// A message that `side` has sent in a call of the method at `path`.
pub(crate) fn of_call(path: &str, side: Side, bytes: &[u8], payloads: Payloads<'_>) -> Option<Value> {
    let Fields(fields) = Fields::parse(bytes)?;
    Some(match payloads.schema.type_of_call(path, side) {
        Some(message_type) => by_names(&fields, message_type, payloads),
        None => by_numbers(&fields, payloads),
    })
}

/// Outside gRPC nothing says which type a message has. So it gets names only if a single type of the schema fits it.
pub(crate) fn of_only_fitting_type(bytes: &[u8], payloads: Payloads<'_>) -> Option<Value> {
    payloads.schema.message_types().next()?;
    let Fields(fields) = plausible_fields(bytes)?;
    let mut fitting =
        payloads.schema.message_types().filter(|message_type| fits(&fields, message_type, payloads));
    let (Some(only), None) = (fitting.next(), fitting.next()) else { return None };
    let mut content = by_names(&fields, only, payloads);
    if !crate::content::has_kind(&content) {
        content = Value::from_iter([(only.name.clone(), content)]);
    }
    Some(content)
}

fn fits(fields: &[Field<'_>], message_type: &MessageType, payloads: Payloads<'_>) -> bool {
    fields.iter().all(|field| {
        let Some(declared) = message_type.fields.get(&field.number) else { return false };
        match (&declared.field_type, field.value) {
            (FieldType::Message(name), WireValue::Bytes(bytes)) => {
                let Some((inner_type, inner)) = payloads.schema.message_type(name).zip(payloads.inner())
                else {
                    return true;
                };
                Fields::parse(bytes).is_some_and(|Fields(fields)| fits(&fields, inner_type, inner))
            }
            (FieldType::Bytes | FieldType::Unknown, WireValue::Bytes(_))
            | (FieldType::Enum(_) | FieldType::Unknown, WireValue::Varint(_)) => true,
            (FieldType::Scalar(_) | FieldType::Enum(_), WireValue::Bytes(_)) => declared.is_repeated,
            (FieldType::Scalar(scalar), value) => number(*scalar, value).is_some(),
            _ => false,
        }
    })
}

fn by_names(fields: &[Field<'_>], message_type: &MessageType, payloads: Payloads<'_>) -> Value {
    object(fields.iter().map(|field| match message_type.fields.get(&field.number) {
        Some(declared) => {
            let value = typed(&declared.field_type, field.value, payloads);
            (declared.name.clone(), value.unwrap_or_else(|| untyped(field.value, payloads)))
        }
        None => (field.number.to_string(), untyped(field.value, payloads)),
    }))
}

fn typed(field_type: &FieldType, value: WireValue<'_>, payloads: Payloads<'_>) -> Option<Value> {
    match (field_type, value) {
        (FieldType::Message(name), WireValue::Bytes(bytes)) => {
            Some(by_names(&Fields::parse(bytes)?.0, payloads.schema.message_type(name)?, payloads.inner()?))
        }
        (FieldType::Enum(name), WireValue::Varint(number)) => {
            payloads.schema.variant(name, number).map(Value::from)
        }
        (FieldType::Scalar(Scalar::Unsigned | Scalar::Signed), WireValue::Bytes(mut packed)) => {
            let mut numbers = Vec::new();
            while !packed.is_empty() {
                numbers.push(typed(field_type, WireValue::Varint(take_varint(&mut packed)?), payloads)?);
            }
            Some(Value::Array(numbers))
        }
        (FieldType::Scalar(scalar), value) => number(*scalar, value),
        _ => None,
    }
}

fn number(scalar: Scalar, value: WireValue<'_>) -> Option<Value> {
    Some(match (scalar, value) {
        (Scalar::Bool, WireValue::Varint(bit @ (0 | 1))) => (bit == 1).into(),
        (Scalar::Unsigned, WireValue::Varint(bits)) | (Scalar::Fixed, WireValue::Fixed64(bits)) => {
            bits.into()
        }
        (Scalar::Signed, WireValue::Varint(bits)) | (Scalar::SignedFixed, WireValue::Fixed64(bits)) => {
            bits.cast_signed().into()
        }
        (Scalar::ZigZag, WireValue::Varint(bits)) => {
            ((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed()).into()
        }
        (Scalar::Fixed, WireValue::Fixed32(bits)) => bits.into(),
        (Scalar::SignedFixed, WireValue::Fixed32(bits)) => bits.cast_signed().into(),
        (Scalar::Float, WireValue::Fixed32(bits)) => f32::from_bits(bits).into(),
        (Scalar::Float, WireValue::Fixed64(bits)) => f64::from_bits(bits).into(),
        _ => return None,
    })
}

fn untyped(value: WireValue<'_>, payloads: Payloads<'_>) -> Value {
    match value {
        WireValue::Varint(bits) | WireValue::Fixed64(bits) => bits.into(),
        WireValue::Fixed32(bits) => bits.into(),
        WireValue::Bytes(bytes) => payloads.nested(bytes),
    }
}

/// The values of a repeated field become a list.
fn object(fields: impl Iterator<Item = (String, Value)>) -> Value {
    let mut lists = Map::new();
    for (name, value) in fields {
        if let Value::Array(values) = lists.entry(name).or_insert(Value::Array(Vec::new())) {
            values.push(value);
        }
    }
    for list in lists.values_mut() {
        if let Some([only]) = list.as_array_mut().map(Vec::as_mut_slice) {
            *list = only.take();
        }
    }
    Value::Object(lists)
}
