//! The wire format of Protocol Buffers, for messages whose fields the caller knows by number.

const VARINT: u64 = 0;
const FIXED_64: u64 = 1;
const LENGTH_DELIMITED: u64 = 2;
const FIXED_32: u64 = 5;

/// An encoded message, to which fields can be added.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::client::builtin) struct Message(pub(in crate::client::builtin) Vec<u8>);

/// The fields of a well-formed message.
#[derive(Debug, Default)]
pub(in crate::client::builtin) struct Fields<'a>(Vec<Field<'a>>);

#[derive(Debug, Clone, Copy)]
enum Field<'a> {
    Integer { number: u64, value: u64 },
    Bytes { number: u64, value: &'a [u8] },
}

impl Message {
    pub(in crate::client::builtin) fn integer(self, number: u64, value: i64) -> Self {
        self.varint(number << 3 | VARINT).varint(value.cast_unsigned())
    }

    pub(in crate::client::builtin) fn bytes(self, number: u64, value: impl AsRef<[u8]>) -> Self {
        let mut message = self.varint(number << 3 | LENGTH_DELIMITED).varint(value.as_ref().len() as u64);
        message.0.extend(value.as_ref());
        message
    }

    fn varint(mut self, mut value: u64) -> Self {
        while 0x80 <= value {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
        self
    }
}

impl AsRef<[u8]> for Message {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl<'a> Fields<'a> {
    pub(in crate::client::builtin) fn parse(mut rest: &'a [u8]) -> Option<Self> {
        let mut fields = Vec::new();
        while !rest.is_empty() {
            let tag = take_varint(&mut rest)?;
            let number = tag >> 3;
            let length = match tag & 7 {
                VARINT => {
                    fields.push(Field::Integer { number, value: take_varint(&mut rest)? });
                    continue;
                }
                FIXED_64 => 8,
                LENGTH_DELIMITED => usize::try_from(take_varint(&mut rest)?).ok()?,
                FIXED_32 => 4,
                _ => return None,
            };
            fields.push(Field::Bytes { number, value: rest.split_off(..length)? });
        }
        Some(Self(fields))
    }

    /// A field that is missing has the value 0.
    pub(super) fn integer(&self, wanted: u64) -> i64 {
        let value = self.0.iter().find_map(|field| match *field {
            Field::Integer { number, value } => (number == wanted).then_some(value),
            Field::Bytes { .. } => None,
        });
        value.unwrap_or(0).cast_signed()
    }

    /// The first field with this number.
    pub(super) fn bytes(&self, wanted: u64) -> Option<&'a [u8]> {
        self.repeated(wanted).next()
    }

    pub(super) fn repeated(&self, wanted: u64) -> impl Iterator<Item = &'a [u8]> {
        self.0.iter().filter_map(move |field| match *field {
            Field::Bytes { number, value } => (number == wanted).then_some(value),
            Field::Integer { .. } => None,
        })
    }

    pub(super) fn message(&self, wanted: u64) -> Option<Self> {
        Self::parse(self.bytes(wanted)?)
    }
}

fn take_varint(rest: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = rest.split_off_first()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}
