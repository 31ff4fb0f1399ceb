//! The story as plain text. Lines that are not indented are headings.
//!
//! This is not in `report` because `tribunal-test` exposes a [`Story`] and its `Display` as part of its stable API.

use std::fmt;

use super::{EvidenceSource, FINDINGS_PER_KIND_MAX, Finding, LossStory, Story};

/// Of a loss with more sentences, the first ones and the last are shown.
const LOSS_SENTENCES_MAX: usize = 8;

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.above_drawing())?;
        self.drawing.iter().try_for_each(|line| writeln!(f, "    {}", line.text))?;
        self.others.iter().try_for_each(|other| write!(f, "\n{other}"))
    }
}

impl Story {
    /// The text about the first anomaly, up to the lines of its drawing. A terminal colours those.
    pub fn above_drawing(&self) -> impl fmt::Display {
        AboveDrawing(self)
    }

    /// This story, and then the others.
    pub fn with_others(&self) -> impl Iterator<Item = &Self> {
        [self].into_iter().chain(&self.others)
    }

    /// The cause and its symptoms, without the findings of the other stories.
    pub fn own_findings(&self) -> impl Iterator<Item = &Finding> {
        self.findings
            .iter()
            .filter(|finding| !self.others.iter().any(|other| other.findings.contains(finding)))
    }

    pub fn faults_heading(&self) -> String {
        match self.lost_between {
            Some([from, until]) => {
                format!("Faults just before the write was lost, between {from} and {until}")
            }
            None => "Faults just before".to_owned(),
        }
    }

    /// What happened and the first evidence of it, in one line.
    pub fn summary(&self) -> String {
        let cause = self.findings.first().map_or_else(String::new, |finding| format!(": {finding}"));
        format!("{}{cause}", self.headline)
    }

    /// The symptoms of the first finding, under a heading for each place where they were seen.
    pub fn further_findings(&self) -> [(&'static str, impl Iterator<Item = &Finding>); 3] {
        let of = |seen| self.own_findings().skip(1).filter(move |finding| finding.seen == seen);
        [
            ("Also inside the system", of(EvidenceSource::Inside)),
            ("What clients saw", of(EvidenceSource::ByClients)),
            ("Without an answer", of(EvidenceSource::Silence)),
        ]
    }

    fn faults(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        list(f, &self.faults_heading(), self.faults.iter())?;
        match self.other_faults {
            0 => Ok(()),
            _ if self.faults.is_empty() => Ok(()),
            1 => writeln!(f, "  (1 other fault: see the report)"),
            others => writeln!(f, "  ({others} other faults: see the report)"),
        }
    }

    fn nodes(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(at) = self.at else { return Ok(()) };
        if self.nodes.is_empty() {
            return Ok(());
        }
        writeln!(f, "\nWhat each node believed at {at}")?;
        for node in &self.nodes {
            writeln!(f, "  {:<4} {}", node.node, node.state)?;
            for event in &node.events {
                writeln!(f, "         {event}")?;
            }
        }
        Ok(())
    }
}

struct AboveDrawing<'a>(&'a Story);

impl fmt::Display for AboveDrawing<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(story) = self;
        writeln!(f, "{}", story.headline)?;
        if let Some(cause) = story.findings.first() {
            writeln!(f, "  {cause}")?;
        }
        for (name, text) in [("promised", &story.promise), ("look at", &story.advice)] {
            if let Some(text) = text {
                writeln!(f, "  {name:<9} {text}")?;
            }
        }
        for other in &story.others {
            writeln!(f, "  also      {} (see below)", other.headline)?;
        }
        for (heading, findings) in story.further_findings() {
            list(f, heading, findings)?;
        }
        story.faults(f)?;
        story.losses.iter().try_for_each(|loss| write!(f, "\n{loss}"))?;
        if let Some(primaries) = &story.primaries {
            writeln!(f, "\n{primaries}")?;
        }
        story.nodes(f)?;
        if story.drawing.is_empty() { Ok(()) } else { writeln!(f, "\nThe operations that prove it") }
    }
}

impl fmt::Display for LossStory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "What the power loss at {} did to the disk of {}", self.at, self.node)?;
        let mut sentences = self.sentences.clone();
        if LOSS_SENTENCES_MAX < sentences.len() {
            let hidden = LOSS_SENTENCES_MAX - 2..sentences.len() - 1;
            let note = format!("({} more: see the report)", hidden.len());
            sentences.splice(hidden, [note]);
        }
        sentences.iter().try_for_each(|sentence| writeln!(f, "  {sentence}"))?;
        self.before_recovery.iter().try_for_each(|path| {
            writeln!(f, "  The data before recovery is in `{}` of the record.", path.display())
        })
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.sentence)?;
        let bound = if self.count < FINDINGS_PER_KIND_MAX { "" } else { "at least " };
        match (self.count, self.keys) {
            (1, _) => Ok(()),
            (count, 0 | 1) => write!(f, " (one of {bound}{count} such cases)"),
            (count, keys) => write!(f, " (one of {bound}{count} such cases on {keys} keys)"),
        }
    }
}

/// A heading and its lines; nothing if there are none.
fn list(
    f: &mut fmt::Formatter<'_>,
    heading: &str,
    lines: impl Iterator<Item = impl fmt::Display>,
) -> fmt::Result {
    for (number, line) in lines.enumerate() {
        if number == 0 {
            writeln!(f, "\n{heading}")?;
        }
        writeln!(f, "  {line}")?;
    }
    Ok(())
}
