//! Describes a run by its functions and log lines, for the comparison with similar runs.

use std::io;
use std::ops::RangeInclusive;

use engine::AnalyzedRun;
use record::Moment;
use record::clues::FeatureKind;
use record::features::Features;
use record::store::RunDirectory;
use report::Run;

use super::Entered;

const LINE_CHARS_MAX: usize = 160;

pub fn write(analyzed: &AnalyzedRun, directory: &RunDirectory, entered: &[Entered]) -> io::Result<()> {
    let Some(run) = analyzed.report() else { return Ok(()) };
    let period = compared_period(analyzed, run);
    let mut features = Features::default();
    for Entered { frame, size, .. } in entered.iter().filter(|entered| period.contains(&entered.at)) {
        features.add(FeatureKind::Function, frame.function.clone(), *size);
    }
    for line in run.log_lines(&period) {
        features.add(FeatureKind::LogLine, template_of(&line), 0);
    }
    features.write(directory)
}

/// What follows a failure is no cause of it. And the final kill would give every passing run a recovery.
fn compared_period(analyzed: &AnalyzedRun, run: &Run) -> RangeInclusive<Moment> {
    let final_kill = run.results.applied_faults().filter(|fault| fault.is_final()).map(|fault| fault.begin());
    let shown = analyzed.results.story.as_ref().and_then(|story| story.findings.first()?.at);
    Moment(0)..=final_kill.chain(shown).min().unwrap_or(Moment(i64::MAX))
}

/// `line` with `#` for each word that has a digit, so that times, terms and addresses do not count.
fn template_of(line: &str) -> String {
    let mut template = String::new();
    for part in line.split_inclusive(|char: char| !char.is_alphanumeric()) {
        let word = part.trim_end_matches(|char: char| !char.is_alphanumeric());
        template += if word.contains(|char: char| char.is_ascii_digit()) { "#" } else { word };
        template += &part[word.len()..];
    }
    let without_time = template.trim_start_matches(|char: char| !char.is_alphabetic());
    histories::plain(&without_time.chars().take(LINE_CHARS_MAX).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::template_of;

    #[test]
    fn a_template_has_no_time_and_no_numbers() {
        assert_eq!(
            template_of("2027/01/04 12:00:01.5 n2 votes for 8e9e05c5 at term=12"),
            "votes for # at term=#"
        );
    }
}
