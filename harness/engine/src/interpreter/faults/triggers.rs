//! Faults that wait for an event of the system to begin or to end.

use std::io;

use nemesis_policy::{Episode, Event, FaultId, Occurrence, Phase, Reactive, Trigger};

use super::{FaultContext, Faults, Waiting};

impl Faults {
    pub(super) fn wait_for(
        &mut self,
        trigger: Trigger,
        phase: Phase,
        episode: Episode,
        context: &mut FaultContext<'_>,
    ) {
        let trigger = trigger.decided(&context.world.cluster().cluster_state().kinds, episode.seed);
        let trigger = trigger.located(&context.world.cluster().roster().all_nodes());
        let trigger = self.renaming.apply_to_trigger(trigger, &episode.target);
        let left = trigger.count;
        self.waiting.push(Waiting { episode, phase, trigger, left });
        self.watch(context);
    }

    pub(super) fn watch(&mut self, context: &mut FaultContext<'_>) {
        let mut triggers: Vec<Trigger> = self.waiting.iter().map(|waiting| waiting.trigger.clone()).collect();
        triggers.extend(self.primary.as_ref().map(|_| Trigger::next(Event::NewPrimary)));
        triggers.extend(self.reactive.iter().flat_map(Reactive::triggers));
        if self.reactive.is_none() || triggers != self.watched {
            self.watched.clone_from(&triggers);
            context.world.cluster().watch(triggers);
        }
    }

    /// Begins and ends the faults whose event has happened.
    pub(super) fn react(
        &mut self,
        occurrence: &Occurrence,
        context: &mut FaultContext<'_>,
    ) -> io::Result<()> {
        if occurrence.event == Event::NewPrimary
            && let Some(primary) = &mut self.primary
        {
            primary.note_election(occurrence.node);
        }
        if let Some(reactive) = &mut self.reactive {
            reactive.note(occurrence);
        }
        let active = &self.active;
        let records = &self.records;
        let hit = |id: FaultId| active.get(&id).map_or(&[][..], |fault| &records[fault.record].nodes);
        let concerned = |waiting: &&mut Waiting| {
            let Waiting { trigger, episode, .. } = &**waiting;
            trigger.concerns(occurrence.event, &occurrence.detail)
                && trigger.counts_at(occurrence.node, hit(episode.id))
        };
        self.waiting.iter_mut().filter(concerned).for_each(|waiting| waiting.left -= 1);
        let due: Vec<Waiting> = self.waiting.extract_if(.., |waiting| waiting.left == 0).collect();
        if !due.is_empty() {
            self.watch(context);
        }
        for Waiting { mut episode, phase, trigger, .. } in due {
            match phase {
                Phase::Begin => {
                    self.has_triggered = true;
                    // The record names the kind of message that was drawn, and not `random`.
                    if let Some(on) = &mut episode.triggers.on
                        && on.event == trigger.event
                    {
                        *on = trigger;
                    }
                    if let Some(lasts) = episode.triggers.lasts {
                        self.agenda.end_by(episode.id, context.world.now() + lasts);
                    }
                    self.begin(&episode, occurrence.node, context)?;
                }
                Phase::End => self.end(episode.id, context)?,
            }
        }
        Ok(())
    }

    /// Stops waiting for the events of `episode`, whose time is over.
    pub(super) fn give_up_waiting(&mut self, episode: &Episode, context: &mut FaultContext<'_>) {
        let waited: Vec<Waiting> =
            self.waiting.extract_if(.., |waiting| waiting.episode.id == episode.id).collect();
        for Waiting { trigger, phase, .. } in &waited {
            if *phase == Phase::Begin {
                self.skip_untriggered(
                    episode,
                    context.world.now(),
                    format!("the event it waited for did not happen: {trigger}"),
                );
            }
        }
        if !waited.is_empty() {
            self.watch(context);
        }
    }
}
