//! Resend timer with back-off, for messages that a backup has to confirm.
//!
//! If the backup does not answer, either a message was lost, or it is still in transit on a slow link. Sending it again in the second case
//! makes the link even slower. So the primary first *asks* a silent backup how far it is, which costs a few bytes. Only if the answer shows
//! that nothing has arrived, it sends the message again. The time between questions doubles up to a limit, and halves with every answer
//! that came without a question.

use std::time::Duration;

use crate::pb::Config;

/// Resend timer with back-off.
#[derive(Debug, Clone)]
pub(crate) struct ResendTimer {
    wait: Duration,
    wait_min: Duration,
    wait_max: Duration,
    /// Whether a question has not been answered yet.
    is_asking: bool,
}

impl ResendTimer {
    pub(crate) fn new(config: &Config) -> Self {
        let wait_min = config.resend_after;
        let wait_max = config.resend_after_max;
        Self { wait: wait_min, wait_min, wait_max, is_asking: false }
    }

    /// How long to wait before the next question.
    pub(crate) fn wait(&self) -> Duration {
        self.wait
    }

    /// The backup did not answer in this time, and is asked.
    pub(crate) fn ask(&mut self) {
        self.wait = (self.wait * 2).min(self.wait_max);
        self.is_asking = true;
    }

    /// The backup has made progress.
    pub(crate) fn progressed(&mut self) {
        if !self.is_asking {
            self.wait = (self.wait / 2).max(self.wait_min);
        }
        self.is_asking = false;
    }

    /// The backup has made no progress. Returns whether that answers a question, so that the message must be sent again.
    pub(crate) fn stalled(&mut self) -> bool {
        std::mem::take(&mut self.is_asking)
    }
}

#[cfg(test)]
mod tests {
    use replication::node_id::NodeId;

    use super::ResendTimer;
    use crate::pb::Config;

    #[test]
    fn a_message_is_repeated_once_for_each_question_that_showed_no_progress() {
        let mut resend_timer = ResendTimer::new(&Config::new(NodeId::replica(9), Vec::new()));
        assert!(!resend_timer.stalled(), "an answer without a question");
        resend_timer.ask();
        assert!(resend_timer.stalled());
        assert!(!resend_timer.stalled(), "the same question again");
        resend_timer.ask();
        resend_timer.progressed();
        assert!(!resend_timer.stalled(), "what was asked for has come");
    }

    #[test]
    fn the_time_between_unanswered_questions_grows_up_to_a_limit() {
        let config = Config::new(NodeId::replica(9), Vec::new());
        let mut resend_timer = ResendTimer::new(&config);
        let waits = [(); 10].map(|()| {
            resend_timer.ask();
            resend_timer.wait()
        });
        assert!(waits.is_sorted());
        assert_eq!(waits.last(), Some(&config.resend_after_max));
    }
}
