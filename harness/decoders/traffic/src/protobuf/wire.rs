//! The wire format of Protocol Buffers.

const VARINT: u64 = 0;
const FIXED_64: u64 = 1;
const LENGTH_DELIMITED: u64 = 2;
const FIXED_32: u64 = 5;

/// An encoded message, to which fields can be added.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Message(pub Vec<u8>);

/// The fields of a well-formed message.
#[derive(Debug, Default)]
pub struct Fields<'a>(pub(crate) Vec<Field<'a>>);

#[derive(Debug, Clone, Copy)]
pub(crate) struct Field<'a> {
    pub(crate) number: u64,
    pub(crate) value: WireValue<'a>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum WireValue<'a> {
    Varint(u64),
    Fixed32(u32),
    Fixed64(u64),
    Bytes(&'a [u8]),
}

impl Message {
    pub fn integer(self, number: u64, value: i64) -> Self {
        self.varint(number << 3 | VARINT).varint(value.cast_unsigned())
    }

    pub fn bytes(self, number: u64, value: impl AsRef<[u8]>) -> Self {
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
    pub fn parse(mut rest: &'a [u8]) -> Option<Self> {
        let mut fields = Vec::new();
        while !rest.is_empty() {
            let tag = take_varint(&mut rest)?;
            let value = match tag & 7 {
                VARINT => WireValue::Varint(take_varint(&mut rest)?),
                FIXED_64 => WireValue::Fixed64(u64::from_le_bytes(rest.split_off(..8)?.try_into().ok()?)),
                FIXED_32 => WireValue::Fixed32(u32::from_le_bytes(rest.split_off(..4)?.try_into().ok()?)),
                LENGTH_DELIMITED => {
                    let length = usize::try_from(take_varint(&mut rest)?).ok()?;
                    WireValue::Bytes(rest.split_off(..length)?)
                }
                _ => return None,
            };
            fields.push(Field { number: tag >> 3, value });
        }
        Some(Self(fields))
    }

    /// A field that is missing has the value 0.
    pub fn integer(&self, wanted: u64) -> i64 {
        let value = self.0.iter().find_map(|field| match field.value {
            WireValue::Varint(value) => (field.number == wanted).then_some(value),
            WireValue::Fixed32(_) | WireValue::Fixed64(_) | WireValue::Bytes(_) => None,
        });
        value.unwrap_or(0).cast_signed()
    }

    /// The first field with this number.
    pub fn bytes(&self, wanted: u64) -> Option<&'a [u8]> {
        self.repeated(wanted).next()
    }

    pub fn repeated(&self, wanted: u64) -> impl Iterator<Item = &'a [u8]> {
        self.0.iter().filter_map(move |field| match field.value {
            WireValue::Bytes(value) => (field.number == wanted).then_some(value),
            WireValue::Varint(_) | WireValue::Fixed32(_) | WireValue::Fixed64(_) => None,
        })
    }

    pub fn message(&self, wanted: u64) -> Option<Self> {
        Self::parse(self.bytes(wanted)?)
    }
}

pub(crate) fn take_varint(rest: &mut &[u8]) -> Option<u64> {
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
