//! Tells an instruction from the same bytes inside another one, or in a table.

use iced_x86::{Decoder, DecoderOptions, Instruction};

/// Decoding begins so many bytes earlier. It falls into step with the real instructions after a few of them.
const DECODE_DISTANCES: [usize; 4] = [61, 97, 128, DISTANCE_MAX];
pub(crate) const DISTANCE_MAX: usize = 199;

/// For each of several attempts, the instructions of `code` from the one that contains `offset` on. Their addresses are offsets.
pub(crate) fn decodings_from(
    code: &[u8],
    offset: usize,
) -> impl Iterator<Item = impl Iterator<Item = Instruction>> {
    DECODE_DISTANCES.into_iter().map(move |distance| {
        let start = offset.saturating_sub(distance);
        let decoder = Decoder::with_ip(64, &code[start..], start as u64, DecoderOptions::NONE);
        decoder.into_iter().skip_while(move |instruction| instruction.next_ip() <= offset as u64)
    })
}
