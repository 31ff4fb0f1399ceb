//! The variants of a user's enum, as serde names them. They are the kinds of messages at which faults can aim.

use std::fmt::{self, Display};

use serde::de::{self, DeserializeOwned, Deserializer, Visitor};
use serde::ser::{self, Impossible, Serializer};
use serde::{Serialize, forward_to_deserialize_any};

/// The names of the variants of `T`, if it is an enum or a newtype of one.
pub(crate) fn names<T: DeserializeOwned>() -> Option<&'static [&'static str]> {
    match T::deserialize(Probe) {
        Err(Found::Variants(names @ [_, ..])) => Some(names),
        Ok(_) | Err(_) => None,
    }
}

/// The name of the variant of `value`, if it is an enum or a newtype of one. Its fields are not visited.
#[inline]
pub(crate) fn name_of(value: &impl Serialize) -> Option<&'static str> {
    match value.serialize(Probe) {
        Err(Found::Variant(name)) => Some(name),
        Ok(()) | Err(_) => None,
    }
}

/// A serializer and deserializer that stops at the first thing it is told.
struct Probe;

/// What a [`Probe`] stops with. Only an error ends the work of serde early.
#[derive(Debug)]
enum Found {
    Variant(&'static str),
    Variants(&'static [&'static str]),
    NoEnum,
}

/// Methods of [`Serializer`] for what is not an enum.
macro_rules! no_enum {
    ($($method:ident($($argument:ty),*) -> $ok:ty;)*) => {
        $(fn $method(self, $(_: $argument),*) -> Result<$ok, Found> {
            Err(Found::NoEnum)
        })*
    };
}

impl Serializer for Probe {
    type Ok = ();
    type Error = Found;
    type SerializeSeq = Impossible<(), Found>;
    type SerializeTuple = Impossible<(), Found>;
    type SerializeTupleStruct = Impossible<(), Found>;
    type SerializeTupleVariant = Impossible<(), Found>;
    type SerializeMap = Impossible<(), Found>;
    type SerializeStruct = Impossible<(), Found>;
    type SerializeStructVariant = Impossible<(), Found>;

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<(), Found> {
        Err(Found::Variant(variant))
    }

    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: &T,
    ) -> Result<(), Found> {
        Err(Found::Variant(variant))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Self::SerializeTupleVariant, Found> {
        Err(Found::Variant(variant))
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Self::SerializeStructVariant, Found> {
        Err(Found::Variant(variant))
    }

    fn serialize_newtype_struct<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        inner: &T,
    ) -> Result<(), Found> {
        inner.serialize(self)
    }

    fn serialize_some<T: ?Sized + Serialize>(self, _: &T) -> Result<(), Found> {
        Err(Found::NoEnum)
    }

    no_enum! {
        serialize_bool(bool) -> ();
        serialize_i8(i8) -> ();
        serialize_i16(i16) -> ();
        serialize_i32(i32) -> ();
        serialize_i64(i64) -> ();
        serialize_u8(u8) -> ();
        serialize_u16(u16) -> ();
        serialize_u32(u32) -> ();
        serialize_u64(u64) -> ();
        serialize_f32(f32) -> ();
        serialize_f64(f64) -> ();
        serialize_char(char) -> ();
        serialize_str(&str) -> ();
        serialize_bytes(&[u8]) -> ();
        serialize_none() -> ();
        serialize_unit() -> ();
        serialize_unit_struct(&'static str) -> ();
        serialize_seq(Option<usize>) -> Self::SerializeSeq;
        serialize_tuple(usize) -> Self::SerializeTuple;
        serialize_tuple_struct(&'static str, usize) -> Self::SerializeTupleStruct;
        serialize_map(Option<usize>) -> Self::SerializeMap;
        serialize_struct(&'static str, usize) -> Self::SerializeStruct;
    }
}

impl<'de> Deserializer<'de> for Probe {
    type Error = Found;

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Found> {
        Err(Found::Variants(variants))
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Found> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Found> {
        Err(Found::NoEnum)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct seq tuple tuple_struct map struct
        identifier ignored_any
    }
}

impl Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl std::error::Error for Found {}

impl ser::Error for Found {
    fn custom<T: Display>(_: T) -> Self {
        Self::NoEnum
    }
}

impl de::Error for Found {
    fn custom<T: Display>(_: T) -> Self {
        Self::NoEnum
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Serialize, Deserialize)]
    enum Message {
        Ping,
        Vote(u64),
        Pair(u8, u8),
        Append { index: u64 },
    }

    #[derive(Serialize, Deserialize)]
    struct Wrapped(Message);

    #[derive(Serialize, Deserialize)]
    struct Addressed {
        message: Message,
    }

    #[test]
    fn every_shape_of_variant_is_named() {
        let all = [Message::Ping, Message::Vote(1), Message::Pair(1, 2), Message::Append { index: 1 }];
        let expected = ["Ping", "Vote", "Pair", "Append"];
        assert_eq!(names::<Message>(), Some(&expected[..]));
        assert_eq!(names::<Wrapped>(), Some(&expected[..]));
        assert_eq!(all.map(|message| name_of(&Wrapped(message))), expected.map(Some));
    }

    #[test]
    fn other_types_have_no_variants() {
        assert_eq!([names::<Addressed>(), names::<()>(), names::<Vec<u8>>()], [None; 3]);
        assert_eq!(name_of(&Addressed { message: Message::Ping }), None);
    }
}
