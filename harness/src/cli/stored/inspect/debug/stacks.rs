//! The stacks of a process as text. Threads that are at the same place share one stack.

use std::collections::BTreeMap;

use record::counted;
use traced::world::debug::{Ending, Frame, Goroutine, ProcessInfo, Stack};

/// Further goroutines with the same stack are only counted.
const GOROUTINE_IDS_MAX: usize = 8;

/// `ending` is that of a process of the same node.
pub(super) fn text(process: &ProcessInfo, threads: &[Stack], ending: Option<Ending>) -> String {
    let ends = |stack: &Stack| ending.filter(|ending| ending.thread == stack.thread);
    let mut groups: Vec<Vec<&Stack>> = Vec::new();
    for stack in threads {
        let is_same = |other: &Stack| {
            (&other.call, other.is_waiting, &other.frames, ends(other))
                == (&stack.call, stack.is_waiting, &stack.frames, ends(stack))
        };
        match groups.iter_mut().find(|group| is_same(group[0])) {
            Some(group) => group.push(stack),
            None => groups.push(vec![stack]),
        }
    }
    groups.sort_by_key(|group| (ends(group[0]).is_none(), group[0].is_waiting));
    let mut text = format!(
        "\n  process {} ({}), {}\n",
        process.id,
        process.name,
        counted(threads.len() as u64, "thread")
    );
    for group in groups {
        let name = |stack: &&Stack| {
            if stack.name == process.name {
                stack.thread.to_string()
            } else {
                format!("{} ({})", stack.thread, stack.name)
            }
        };
        let names: Vec<String> = group.iter().map(name).collect();
        let noun = if group.len() == 1 { "thread" } else { "threads" };
        let state = ends(group[0]).map_or_else(|| state(&group), |ending| ending.cause.to_string());
        text += &format!("\n    {noun} {}: {state}\n", names.join(", "));
        text += &frames(&group[0].frames);
    }
    text
}

/// Those with the same stack share it. The runtime's own are only counted.
pub(super) fn goroutines(all: &[Goroutine]) -> String {
    let is_in_runtime =
        |frame: &Frame| frame.function.as_ref().is_some_and(|name| name.starts_with("runtime."));
    let (of_runtime, of_program): (Vec<&Goroutine>, Vec<&Goroutine>) =
        all.iter().partition(|goroutine| goroutine.frames.iter().all(is_in_runtime));
    let mut groups: BTreeMap<(bool, Vec<u64>), Vec<&Goroutine>> = BTreeMap::new();
    for goroutine in of_program {
        let addresses = goroutine.frames.iter().map(|frame| frame.address).collect();
        groups.entry((!goroutine.is_runnable, addresses)).or_default().push(goroutine);
    }
    let mut text = String::new();
    for group in groups.into_values() {
        let mut ids =
            Vec::from_iter(group.iter().take(GOROUTINE_IDS_MAX).map(|it| it.id.to_string())).join(", ");
        if GOROUTINE_IDS_MAX < group.len() {
            ids += &format!(" and {} more", group.len() - GOROUTINE_IDS_MAX);
        }
        let noun = if group.len() == 1 { "goroutine" } else { "goroutines" };
        let state = if group[0].is_runnable { "runnable" } else { "parked" };
        text += &format!("\n    {noun} {ids}: {state}\n{}", frames(&group[0].frames));
    }
    if !of_runtime.is_empty() {
        text += &format!("\n    {} of the runtime\n", counted(of_runtime.len() as u64, "parked goroutine"));
    }
    text
}

/// Addresses in generated code say nothing, so several in a row share a line.
fn frames(frames: &[Frame]) -> String {
    let is_generated = |frame: &Frame| frame.function.is_none() && frame.file.is_none();
    let mut text = String::new();
    let mut depth = 0;
    for run in frames.chunk_by(|inner, outer| is_generated(inner) && is_generated(outer)) {
        text += &match run {
            [frame] => format!("      #{depth:<2} {frame}\n"),
            _ => format!("      #{depth:<2} {} frames of generated code\n", run.len()),
        };
        depth += run.len();
    }
    text
}

fn state(group: &[&Stack]) -> String {
    let first = group[0];
    let arguments = if group.len() == 1 { &first.arguments } else { "" };
    match &first.call {
        Some(call) if first.is_waiting => format!("waiting in {call}{arguments}"),
        Some(call) => format!("about to call {call}{arguments}"),
        None if first.is_stalled => "stalled by a fault".to_owned(),
        None if first.frames.is_empty() => "blocked in the kernel".to_owned(),
        None => "running".to_owned(),
    }
}
