//! The compression of HTTP/2's headers (RFC 7541). Only the headers that name a call of gRPC and its outcome are decoded.

use std::collections::VecDeque;

/// The default size of the dynamic table, and the most entries that fit into it.
const TABLE_BYTES_MAX: usize = 4_096;
const DYNAMIC_ENTRIES_MAX: usize = TABLE_BYTES_MAX / 32;

pub const PATH: &str = ":path";
pub const STATUS: &str = "grpc-status";
pub const MESSAGE: &str = "grpc-message";

/// Indexes above this refer to the dynamic table.
const STATIC_ENTRIES: usize = 61;

/// The entries of the static table that are named [`PATH`].
const STATIC_PATHS: [usize; 2] = [4, 5];

/// The characters of the Huffman code by the length of their code, from one bit on. The code is canonical, so that determines it. Longer
/// codes than these are for bytes that gRPC percent-encodes.
const BY_CODE_LENGTH: [&str; 19] = [
    "",
    "",
    "",
    "",
    "012aceiost",
    " %-./3456789=A_bdfghlmnpru",
    ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz",
    "&*,;XZ",
    "",
    "!\"()?",
    "'+|",
    "#>",
    "\0$@[]~",
    "^}",
    "<`{",
    "",
    "",
    "",
    "\\",
];

/// Reads the blocks of headers of one connection, in their order.
///
/// A sender refers only to entries that it has not evicted, so it does no harm to keep too many.
#[derive(Debug, Default)]
pub struct Decoder {
    /// The newest first.
    table: VecDeque<Header>,
}

/// What comes from the static table is empty, except the name [`PATH`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Header {
    pub name: String,
    pub value: String,
}

/// Adds a header that is neither indexed nor compressed.
pub fn encode(name: &str, value: &str, block: &mut Vec<u8>) {
    block.push(0);
    for text in [name, value] {
        let mut length = text.len();
        if 0x7f <= length {
            block.push(0x7f);
            length -= 0x7f;
            while 0x80 <= length {
                block.push(length as u8 | 0x80);
                length >>= 7;
            }
        }
        block.push(length as u8);
        block.extend(text.bytes());
    }
}

impl Decoder {
    /// The headers of gRPC in `block`, each name once. `None` if it is malformed.
    pub fn decode(&mut self, mut block: &[u8]) -> Option<Vec<Header>> {
        let mut headers: Vec<Header> = Vec::new();
        while let Some(first) = block.first() {
            let header = match first.leading_zeros() {
                0 => self.entry(take_integer(&mut block, 7)?)?,
                1 => {
                    let header = self.take_literal(&mut block, 6)?;
                    self.add(&header);
                    header
                }
                // A new size of the dynamic table.
                2 => take_integer(&mut block, 5).map(|_| Header::default())?,
                _ => self.take_literal(&mut block, 4)?,
            };
            let is_wanted = [PATH, STATUS, MESSAGE].contains(&header.name.as_str());
            if is_wanted && headers.iter().all(|known| known.name != header.name) {
                headers.push(header);
            }
        }
        Some(headers)
    }

    fn take_literal(&self, block: &mut &[u8], prefix_bits: u32) -> Option<Header> {
        let name = match take_integer(block, prefix_bits)? {
            0 => take_string(block)?,
            index => self.entry(index)?.name,
        };
        Some(Header { name, value: take_string(block)? })
    }

    fn entry(&self, index: usize) -> Option<Header> {
        if STATIC_PATHS.contains(&index) {
            return Some(Header { name: PATH.to_owned(), value: String::new() });
        }
        index
            .checked_sub(STATIC_ENTRIES + 1)
            .map_or(Some(Header::default()), |index| self.table.get(index).cloned())
    }

    fn add(&mut self, header: &Header) {
        if TABLE_BYTES_MAX < header.name.len() + header.value.len() {
            return self.table.clear();
        }
        self.table.push_front(header.clone());
        self.table.truncate(DYNAMIC_ENTRIES_MAX);
    }
}

fn take_integer(block: &mut &[u8], prefix_bits: u32) -> Option<usize> {
    let prefix_max = (1 << prefix_bits) - 1;
    let mut value = usize::from(*block.split_off_first()?) & prefix_max;
    if value < prefix_max {
        return Some(value);
    }
    for shift in [0, 7, 14] {
        let byte = block.split_off_first()?;
        value += usize::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

fn take_string(block: &mut &[u8]) -> Option<String> {
    let is_compressed = block.first()? & 0x80 != 0;
    let length = take_integer(block, 7)?;
    let bytes = block.split_off(..length)?;
    Some(if is_compressed { decompress(bytes) } else { String::from_utf8_lossy(bytes).into_owned() })
}

/// The text ends at the first code that is not known, as it does at the padding.
fn decompress(bytes: &[u8]) -> String {
    let mut text = String::new();
    let mut length = 0;
    // The position of the bits so far among the codes of their length.
    let mut position = 0;
    for bit in bytes.iter().flat_map(|byte| (0..8).rev().map(move |shift| byte >> shift & 1)) {
        let Some(characters) = BY_CODE_LENGTH.get(length) else { break };
        position = 2 * position + usize::from(bit);
        if let Some(character) = characters.as_bytes().get(position) {
            text.push(char::from(*character));
            length = 0;
            position = 0;
        } else {
            length += 1;
            position -= characters.len();
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_examples_of_rfc_7541_are_decoded() {
        assert_eq!(decompress(b"\x25\xa8\x49\xe9\x5b\xb8\xe8\xb4\xbf"), "custom-value");
        let date =
            b"\xd0\x7a\xbe\x94\x10\x54\xd4\x44\xa8\x20\x05\x95\x04\x0b\x81\x66\xe0\x82\xa6\x2d\x1b\xff";
        assert_eq!(decompress(date), "Mon, 21 Oct 2013 20:13:21 GMT");
    }

    #[test]
    fn a_header_of_any_length_is_found_again() {
        for length in [0, 126, 127, 128, 255, 20_000] {
            let mut block = Vec::new();
            encode("other", "x", &mut block);
            encode(MESSAGE, &"t".repeat(length), &mut block);
            assert_eq!(values(&mut Decoder::default(), &block), ["t".repeat(length)]);
        }
    }

    #[test]
    fn a_later_block_can_refer_to_the_headers_of_an_earlier_one() {
        let decoder = &mut Decoder::default();
        assert_eq!(values(decoder, b"\x88\x40\x0bgrpc-status\x010\x40\x0cgrpc-message\x00"), ["0", ""]);
        assert_eq!(values(decoder, b"\xbf\xbe"), ["0", ""]);
        assert_eq!(values(decoder, b"\x7f\x00\x0214\xbf"), ["14", ""]);
        assert_eq!(decoder.decode(b"\xc1"), None);
    }

    fn values(decoder: &mut Decoder, block: &[u8]) -> Vec<String> {
        decoder.decode(block).unwrap().into_iter().map(|header| header.value).collect()
    }
}
