//! Reads the fields of a message of Protocol Buffers whose type is not known.

const VARINT: u64 = 0;
const FIXED_64: u64 = 1;
const LENGTH_DELIMITED: u64 = 2;
const FIXED_32: u64 = 5;

/// The fields of a well-formed message.
#[derive(Debug)]
pub(crate) struct Fields<'a>(pub(crate) Vec<Field<'a>>);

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

impl<'a> Fields<'a> {
    pub(crate) fn parse(mut rest: &'a [u8]) -> Option<Self> {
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
