//! Performs the tasks that the operator orders, one after another, and reports how they go.
//!
//! Its progress is in a file beside the logs, so it resumes after a kill. A report is logged before the progress is saved: it may be
//! repeated, but is never lost.

mod data;
mod orders;
mod procedure;

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use nemesis_policy::runbook::{Task, TaskEvent, TaskId, TaskReport};
use serde::{Deserialize, Serialize};

pub(super) use self::data::Data;
pub(super) use self::orders::Orders;
use self::procedure::{Confirmation, Procedure, Progress as ProcedureProgress, Site};
use super::Node;
use super::wakeup::Woken;
use crate::event::{Event, EventLog};
use crate::state_file::StateFile;

/// The file in a node's home with its [`Progress`].
const PROGRESS: &str = "tasks.json";

/// The longest time for one attempt of a task that is repeated.
const ATTEMPT_TIME_MAX: Duration = Duration::from_secs(10);

pub(super) struct Tasks<'a> {
    node: &'a Node<'a>,
    orders: Orders,
    progress: Progress,
    file: StateFile,
    /// The command of the current task, while it runs or waits for its next attempt.
    procedure: Option<Procedure<'a>>,
    /// Whether `admit` has succeeded since the server started.
    is_admitted: bool,
}

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Progress {
    /// The number of tasks that have ended.
    finished: usize,
    /// That of the next one.
    stage: Stage,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Stage {
    #[default]
    Waiting,
    Begun,
    /// The server of a joining node may start.
    Prepared,
}

/// How far the server of the node has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ServerState {
    NotStarted,
    Starting,
    Ready,
}

impl<'a> Tasks<'a> {
    /// Resumes where the last incarnation has stopped.
    pub(super) fn open(node: &'a Node<'a>) -> io::Result<Self> {
        let orders = Orders::read(node.home, &node.records)?;
        let path = node.records.join(PROGRESS);
        let mut progress = Progress::read(&path);
        // A node is killed as soon as it reports that it has left, perhaps before it has saved that.
        if let Some(join) = orders.last_join().filter(|join| progress.finished < *join) {
            progress = Progress { finished: join, stage: Stage::Waiting };
        }
        Ok(Self {
            node,
            orders,
            progress,
            file: StateFile::open(&path)?,
            procedure: None,
            is_admitted: false,
        })
    }

    /// Whether the node has to join the group before its server may start.
    pub(super) fn must_prepare(&self) -> bool {
        self.current().is_some_and(|(_, task)| task == Task::Join) && self.progress.stage != Stage::Prepared
    }

    /// Whether the server runs, but is not a member yet. It is not ready then, whatever its probes would say.
    pub(super) fn awaits_admission(&self) -> bool {
        self.current().is_some_and(|(_, task)| task == Task::Join) && !self.is_admitted
    }

    /// Whether the node has been told to leave. Many servers exit when they are removed.
    pub(super) fn is_leaving(&self) -> bool {
        self.orders.is_leaving()
    }

    /// Reads new orders, and goes on with the tasks as far as possible without waiting.
    pub(super) fn poll(&mut self, woken: &Woken, server: ServerState, log: &mut EventLog) -> io::Result<()> {
        if woken.written.assertions {
            self.orders.read_new()?;
        }
        while let Some((id, task)) = self.current() {
            if self.progress.stage == Stage::Waiting {
                if matches!(task, Task::Run(_)) && server != ServerState::Ready || self.awaits_restart(task) {
                    return Ok(());
                }
                log.write(Event::Task(TaskReport { id, task, event: TaskEvent::Began }))?;
                self.save(Progress { stage: Stage::Begun, ..self.progress })?;
                self.procedure = self.procedure_of(task, server);
            }
            let Some(event) = self.advance(task, woken, server)? else { return Ok(()) };
            let has_ended = !matches!(event, TaskEvent::Retries(_));
            log.write(Event::Task(TaskReport { id, task, event }))?;
            if !has_ended {
                return Ok(());
            }
            self.procedure = None;
            self.save(Progress { finished: self.progress.finished + 1, stage: Stage::Waiting })?;
        }
        Ok(())
    }

    /// When it must be polled again, unless something happens before.
    pub(super) fn due(&self) -> Option<Instant> {
        self.procedure.as_ref().map(Procedure::due)
    }

    fn current(&self) -> Option<(TaskId, Task)> {
        self.orders.tasks.get(self.progress.finished).copied()
    }

    /// Whether `task` is about a start of the node that is yet to come.
    const fn awaits_restart(&self, task: Task) -> bool {
        matches!(task, Task::Restart) && self.node.tasks_at_start <= self.progress.finished
    }

    /// Goes on with a task that has begun. Returns what there is to report.
    fn advance(&mut self, task: Task, woken: &Woken, server: ServerState) -> io::Result<Option<TaskEvent>> {
        let awaits_readiness = task == Task::Restart || (task == Task::Join && self.is_admitted);
        if awaits_readiness {
            return Ok((server == ServerState::Ready).then_some(TaskEvent::Succeeded));
        }
        if self.procedure.is_none() {
            if let Task::Run(_) = task {
                return Ok(Some(TaskEvent::Failed("its node ended meanwhile".to_owned())));
            }
            self.procedure = self.procedure_of(task, server);
        }
        let site = Site::of(self.node, &self.orders, task);
        let progress =
            self.procedure.as_mut().map_or(Ok(ProcedureProgress::Succeeded), |it| it.poll(woken, &site))?;
        Ok(match (progress, task) {
            (ProcedureProgress::Pending, _) => None,
            (ProcedureProgress::Failed(why), Task::Run(_)) => Some(TaskEvent::Failed(why)),
            (ProcedureProgress::Failed(why), _) => Some(TaskEvent::Retries(why)),
            (ProcedureProgress::Succeeded, Task::Join) => {
                self.finish_part_of_join(server)?;
                None
            }
            (ProcedureProgress::Succeeded, _) => Some(TaskEvent::Succeeded),
        })
    }

    fn finish_part_of_join(&mut self, server: ServerState) -> io::Result<()> {
        self.procedure = None;
        if server != ServerState::NotStarted {
            self.is_admitted = true;
            return Ok(());
        }
        // An operator would do this part again after a power loss.
        Data::of(self.node)?.sync()?;
        self.save(Progress { stage: Stage::Prepared, ..self.progress })
    }

    /// `None` if the manifest has no command for this part of `task`.
    fn procedure_of(&self, task: Task, server: ServerState) -> Option<Procedure<'a>> {
        let manifest = &self.node.package.manifest;
        let membership = manifest.membership.as_ref();
        let list = || membership?.list.as_ref();
        let limit = manifest.recovers_within.0;
        let (command, confirmation) = match task {
            Task::Run(name) => return Procedure::new(Some(&manifest.actions.get(&name)?.run), None, limit),
            Task::Undo(name) => (&manifest.actions.get(&name)?.undo, None),
            Task::Join if server == ServerState::NotStarted => {
                membership?.join.as_ref()?;
                (&membership?.join, list().map(Confirmation::after_failed_join))
            }
            Task::Join => (&membership?.admit, list().map(Confirmation::of_join)),
            Task::Leave => (&membership?.leave, list().map(Confirmation::of_leave)),
            Task::Restart => return None,
        };
        Procedure::new(command.as_ref(), confirmation, limit.min(ATTEMPT_TIME_MAX))
    }

    fn save(&mut self, progress: Progress) -> io::Result<()> {
        self.progress = progress;
        self.file.write(&progress)
    }
}

impl Progress {
    fn read(path: &Path) -> Self {
        StateFile::read(path).unwrap_or_default()
    }
}
