//! Recognises the reports of the sanitizers of GCC and Clang. Most sanitizers let the program go on, so each report is an alarm.

/// An alarm names so many frames.
const FRAMES_MAX: usize = 6;

/// The report that a program is printing.
#[derive(Debug)]
pub(super) struct SanitizerReport {
    /// The innermost frames of the report's first stack.
    frames: Vec<String>,
    is_stack_complete: bool,
}

impl SanitizerReport {
    pub(super) const fn new() -> Self {
        Self { frames: Vec::new(), is_stack_complete: false }
    }

    /// Reads the next `line` of the output. Returns the alarm if the line ends a report.
    pub(super) fn read(&mut self, line: &str) -> Option<String> {
        if line.contains("Sanitizer: ") {
            let Self { frames, .. } = std::mem::replace(self, Self::new());
            let summary = line.strip_prefix("SUMMARY: ")?;
            return Some(if frames.is_empty() {
                summary.to_owned()
            } else {
                format!("{summary}; stack: {}", frames.join(", "))
            });
        }
        match frame(line) {
            Some(frame) if !self.is_stack_complete && self.frames.len() < FRAMES_MAX => {
                self.frames.push(frame.to_owned())
            }
            Some(_) | None => self.is_stack_complete = !self.frames.is_empty(),
        }
        None
    }
}

/// UndefinedBehaviorSanitizer begins a report with a file, a line and a column.
pub(super) fn is_undefined_behavior(line: &str) -> bool {
    line.split_once(": runtime error: ").is_some_and(|(place, _)| is_source_position(place))
}

fn is_source_position(text: &str) -> bool {
    !text.contains(' ')
        && text.contains('.')
        && text.rsplit(':').take(2).all(|number| number.parse::<u32>().is_ok())
}

/// The function and its place in `#0 0x55d0 in put kv.c:7`, or in `#0 put kv.c:7 (kv+0x11d0)`.
fn frame(line: &str) -> Option<&str> {
    let (number, rest) = line.trim_start().strip_prefix('#')?.split_once(' ')?;
    number.parse::<u32>().ok()?;
    let named = rest.split_once(" in ").map_or(rest, |(_, named)| named);
    named.split(" (").next()
}

#[cfg(test)]
mod tests {
    use super::SanitizerReport;

    fn alarms(output: &str) -> Vec<String> {
        let mut report = SanitizerReport::new();
        output.lines().filter_map(|line| report.read(line)).collect()
    }

    #[test]
    fn a_report_is_one_alarm_with_its_first_stack() {
        let race = "WARNING: ThreadSanitizer: data race (pid=7)\n  Write of size 4:\n    #0 put kv.c:7 (kv+0x11d0)\n\
                    #1 0x55d0 in main kv.c:20\n\n  Previous read:\n    #0 get kv.c:9 (kv+0x1200)\n\
                    SUMMARY: ThreadSanitizer: data race kv.c:7 in put";
        assert_eq!(
            alarms(race),
            ["ThreadSanitizer: data race kv.c:7 in put; stack: put kv.c:7, main kv.c:20"]
        );
    }
}
