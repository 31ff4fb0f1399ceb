//! The exit codes of the program.

/// Every run or history is valid.
pub const VALID: u8 = 0;
/// At least one run or history is invalid.
pub const INVALID: u8 = 1;
/// The verdict is unknown.
pub const UNKNOWN: u8 = 2;
/// The arguments are wrong.
pub const BAD_ARGUMENTS: u8 = 254;
/// The harness failed.
pub const HARNESS_FAILURE: u8 = 255;

/// The exit code for two results together: 1 before 255, before 254, before 2, before 0.
pub fn worse(one: u8, other: u8) -> u8 {
    let rank = |code: u8| match code {
        INVALID => 4,
        HARNESS_FAILURE => 3,
        BAD_ARGUMENTS => 2,
        VALID => 0,
        _ => 1,
    };
    if rank(one) < rank(other) { other } else { one }
}

#[cfg(test)]
mod tests {
    use super::worse;

    #[test]
    fn no_other_result_hides_a_violation() {
        for codes in [[0, 1], [2, 1], [254, 1], [255, 1], [254, 255], [2, 254], [2, 255], [0, 2]] {
            assert_eq!(worse(codes[0], codes[1]), codes[1]);
            assert_eq!(worse(codes[1], codes[0]), codes[1]);
        }
    }
}
