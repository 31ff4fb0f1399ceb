//! The lines that the workload printed, and how many of them it had printed at each file operation.

use std::ops::Range;

use disks::RecordedCall;
use memchr::memchr_iter;

/// The output of the workload.
#[derive(Debug)]
pub(crate) struct Printed {
    output: Vec<u8>,
    /// For each line, the length of the output up to its end.
    ends: Vec<usize>,
    /// For each batch of lines without a file operation between them, the number of lines up to its end.
    batch_ends: Vec<usize>,
}

impl Printed {
    /// `marks` has the length of the `output` at each file operation, in ascending order.
    pub(crate) fn new(output: &[u8], marks: &[usize]) -> Self {
        let mut ends = Vec::new();
        let mut batch_ends = Vec::new();
        let mut end = 0;
        let mut last_mark = None;
        for line in output.split_inclusive(|byte| *byte == b'\n') {
            end += line.len();
            if line.trim_ascii().is_empty() {
                continue;
            }
            let mark = Some(marks.partition_point(|mark| *mark < end));
            if mark == last_mark {
                batch_ends.pop();
            }
            last_mark = mark;
            ends.push(end);
            batch_ends.push(ends.len());
        }
        Self { output: output.to_vec(), ends, batch_ends }
    }

    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    pub(crate) fn batch_ends(&self) -> &[usize] {
        &self.batch_ends
    }

    /// Number of lines that were complete before `call`, or at the end.
    pub(crate) fn count_before(&self, call: Option<&RecordedCall>) -> usize {
        call.map_or(self.len(), |call| self.count_within(call.output_bytes))
    }

    fn count_within(&self, bytes: usize) -> usize {
        self.ends.partition_point(|end| *end <= bytes)
    }

    /// The output from after line `range.start` up to line `range.end`.
    pub(crate) fn text(&self, range: Range<usize>) -> &[u8] {
        let end_of = |count: usize| count.checked_sub(1).map_or(0, |last| self.ends[last]);
        &self.output[end_of(range.start)..end_of(range.end)]
    }
}

/// The lines that are not blank, without the white space around them.
pub(crate) fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut start = 0;
    memchr_iter(b'\n', text).chain([text.len()]).filter_map(move |end| {
        let line = text[start..end].trim_ascii();
        start = end + 1;
        (!line.is_empty()).then_some(line)
    })
}

#[cfg(test)]
mod tests {
    use super::Printed;

    #[test]
    fn a_line_is_acknowledged_once_it_is_complete() {
        let printed = Printed::new(b"a\n\nbb\nc", &[4]);
        assert_eq!([0, 1, 2, 4, 6, 7].map(|bytes| printed.count_within(bytes)), [0, 0, 1, 1, 2, 3]);
        assert_eq!(printed.text(0..2), b"a\n\nbb\n");
        assert_eq!(printed.batch_ends(), [1, 3]);
    }
}
