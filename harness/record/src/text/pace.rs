//! Says how quickly runs followed each other.

/// `12.5 runs per second`, or `40.0 s per run` if that is more than a second. `None` without a run.
pub fn pace(runs: u64, seconds: f64) -> Option<String> {
    let per_second = runs as f64 / seconds.max(1e-9);
    match runs {
        0 => None,
        _ if per_second < 1.0 => Some(format!("{:.1} s per run", 1.0 / per_second)),
        _ => Some(format!("{per_second:.1} runs per second")),
    }
}

#[cfg(test)]
mod tests {
    use super::pace;

    #[test]
    fn slow_runs_are_given_by_their_duration() {
        assert_eq!(pace(25, 2.0).as_deref(), Some("12.5 runs per second"));
        assert_eq!(pace(3, 120.0).as_deref(), Some("40.0 s per run"));
        assert_eq!(pace(0, 5.0), None);
    }
}
