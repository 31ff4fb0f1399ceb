//! Finds the instructions of a Java method at which a thread may be stalled. Chapter 6 of the JVM's specification lists the opcodes.

use crate::SiteKind;

const IINC: u8 = 0x84;
const TABLESWITCH: u8 = 0xaa;
const LOOKUPSWITCH: u8 = 0xab;
const WIDE: u8 = 0xc4;

/// The offsets and kinds of the sites in `code`, as far as that is valid.
pub fn sites(code: &[u8]) -> Vec<(u16, SiteKind)> {
    let next = |offset: &usize| offset.checked_add(length(code, *offset)?);
    let site = |offset: usize| Some((offset.try_into().ok()?, kind(*code.get(offset)?)?));
    std::iter::successors(Some(0), next).filter_map(site).collect()
}

const fn kind(opcode: u8) -> Option<SiteKind> {
    match opcode {
        // The stores to arrays, `putstatic` and `putfield`.
        0x4f..=0x56 | 0xb3 | 0xb5 => Some(SiteKind::Store),
        // From `invokevirtual` to `invokeinterface`. A synchronized method has its lock before its first instruction.
        0xb6..=0xb9 => Some(SiteKind::Call),
        // `monitorenter`
        0xc2 => Some(SiteKind::Atomic),
        _ => None,
    }
}

/// Of the instruction at `offset`, with its operands.
fn length(code: &[u8], offset: usize) -> Option<usize> {
    // The operands of a switch are aligned.
    let table = (offset + 1).next_multiple_of(4);
    let word = |index: usize| Some(i32::from_be_bytes(*code.get(table + 4 * index..)?.first_chunk()?));
    let up_to_word = |index: i64| Some(table + 4 * usize::try_from(index).ok()? - offset);
    match *code.get(offset)? {
        TABLESWITCH => up_to_word(3 + i64::from(word(2)?) - i64::from(word(1)?) + 1),
        LOOKUPSWITCH => up_to_word(2 + 2 * i64::from(word(1)?)),
        WIDE => Some(if *code.get(offset + 1)? == IINC { 6 } else { 4 }),
        0x10 | 0x12 | 0x15..=0x19 | 0x36..=0x3a | 0xa9 | 0xbc => Some(2),
        0x11 | 0x13 | 0x14 | IINC | 0x99..=0xa8 | 0xb2..=0xb8 | 0xbb | 0xbd | 0xc0 | 0xc1 | 0xc6 | 0xc7 => {
            Some(3)
        }
        0xc5 => Some(4),
        0xb9 | 0xba | 0xc8 | 0xc9 => Some(5),
        0xca.. => None,
        _ => Some(1),
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    /// A breakpoint in an operand would change the program.
    #[test]
    fn an_operand_is_no_site() {
        let monitorenter = [0xc2];
        let operand = 0xc2;
        let words = |words: &[i32]| Vec::from_iter(words.iter().flat_map(|word| word.to_be_bytes()));
        let instructions = [
            vec![0x10, operand],
            vec![0x11, operand, operand],
            vec![0xc5, operand, operand, operand],
            vec![0xba, operand, operand, operand, operand],
            vec![WIDE, 0x15, operand, operand],
            vec![WIDE, IINC, operand, operand, operand, operand],
            [vec![TABLESWITCH, 0, 0, 0], words(&[0xc2, -1, 1, 0xc2, 0xc2, 0xc2])].concat(),
            [vec![0, 0, LOOKUPSWITCH, 0], words(&[0xc2, 2, 0xc2, 0xc2, 0xc2, 0xc2])].concat(),
        ];
        for instruction in instructions {
            let code = [&instruction[..], &monitorenter].concat();
            assert_eq!(sites(&code), [(instruction.len() as u16, SiteKind::Atomic)], "{code:x?}");
        }
    }

    #[test]
    fn any_bytes_give_sites_in_order() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let bytes = [0, 0, 0, 1, 0x7f, 0x80, 0xb6, 0xff, TABLESWITCH, LOOKUPSWITCH, WIDE];
        for length in (0..40).cycle().take(20_000) {
            let code = Vec::from_iter((0..length).map(|_| bytes[rng.random_range(0..bytes.len())]));
            assert!(sites(&code).is_sorted_by(|one, next| one.0 < next.0), "{code:x?}");
        }
    }
}
