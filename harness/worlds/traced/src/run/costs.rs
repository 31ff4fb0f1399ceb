//! Says which programs and calls took the time of a simulation, and what would make it faster.
//!
//! This depends on real time, so it goes to standard error and into no file of the run.

use std::fmt::Write;
use std::time::Duration;

use contract::ManifestCommand;
use histories::plain;
use procsim::ProgramCost;
use record::counted;

/// A simulation is slow if it takes this long, and is less than so many times as fast as a real run.
const SLOW_FROM: Duration = Duration::from_secs(10);
const SPEEDUP_MIN: u32 = 2;

/// So many programs are listed, each with so many calls.
const PROGRAMS_MAX: usize = 3;
const CALLS_MAX: usize = 3;

/// A program with a smaller share of the time gets no advice.
const PERCENT_MIN: f64 = 10.0;

/// A program that was started so often is started in a loop.
const MANY_STARTS: u64 = 20;

/// Clients are normally started no more often than this, each.
const STARTS_PER_CLIENT_MAX: u64 = 3;

/// What the supervisors and the host of the clients are called, because they are started as `/proc/self/exe`.
const OWN_NAME: &str = "exe";

/// The keys whose commands are repeated.
const POLLED_KEYS: [&str; 4] = ["ready", "primary", "values", "setup"];

/// What a simulation has cost.
pub(crate) struct Costs<'a> {
    pub(crate) real: Duration,
    pub(crate) simulated: Duration,
    /// The most expensive first.
    pub(crate) programs: &'a [ProgramCost],
    pub(crate) commands: &'a [ManifestCommand<'a>],
    pub(crate) clients: u64,
}

impl Costs<'_> {
    pub(crate) fn is_slow(&self) -> bool {
        SLOW_FROM <= self.real && self.simulated < SPEEDUP_MIN * self.real
    }

    pub(crate) fn text(&self) -> String {
        let mut text = format!(
            "\n{:.1} simulated seconds took {:.1} s:\n",
            self.simulated.as_secs_f64(),
            self.real.as_secs_f64()
        );
        let mut advice = Vec::new();
        for program in self.programs.iter().take(PROGRAMS_MAX) {
            let percent =
                100.0 * program.real_time.as_secs_f64() / self.real.as_secs_f64().max(f64::MIN_POSITIVE);
            let total = counted(program.calls.iter().map(|(_, count)| count).sum(), "call");
            let frequent: Vec<&str> =
                program.calls.iter().take(CALLS_MAX).map(|(name, _)| name.as_str()).collect();
            let starts = counted(program.starts, "start");
            writeln!(
                text,
                "  {percent:3.0} %  {:<15} {starts}, {total}, mostly {}",
                name(program),
                frequent.join(", ")
            )
            .expect("a string can be written");
            let remedy = self.advice(program);
            if PERCENT_MIN <= percent && !advice.contains(&remedy) {
                advice.push(remedy);
            }
        }
        text.extend(advice.iter().map(|remedy| format!("  try    {remedy}\n")));
        text
    }

    fn advice(&self, program: &ProgramCost) -> String {
        let is_named_in = |key: &str| {
            let commands = self.commands.iter().filter(|command| command.key == key);
            // Every command is run by a shell.
            commands
                .flat_map(|command| command.words().chain(["sh"]))
                .any(|word| word.rsplit('/').next() == Some(&program.name))
        };
        let is_restarted = MANY_STARTS <= program.starts;
        let polled: Vec<String> =
            POLLED_KEYS.into_iter().filter(|key| is_named_in(key)).map(|key| format!("`{key}`")).collect();
        if program.name == OWN_NAME {
            "a lower --rate, or servers that log less".to_owned()
        } else if !polled.is_empty() && (is_restarted || !is_named_in("run") && !is_named_in("client")) {
            format!(
                "a built-in probe or a log pattern instead of the command in {}, or a longer `every` in `values`: tribunal help manifest",
                polled.join(" and ")
            )
        } else if is_restarted
            && is_named_in("client")
            && STARTS_PER_CLIENT_MAX * self.clients < program.starts
        {
            "a client that stays alive: one that exits at an error, or hangs beyond `timeout`, is started again".to_owned()
        } else if is_restarted {
            format!("starting {} less often: each start loads its libraries again", plain(&program.name))
        } else if program.name == "java" {
            "a lighter JVM: java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData".to_owned()
        } else if is_named_in("client") && !is_named_in("run") {
            "a lower --rate or --concurrency, or a client that imports less".to_owned()
        } else {
            "a lower --rate, fewer --nodes, or longer heartbeat and polling intervals in the servers"
                .to_owned()
        }
    }
}

fn name(program: &ProgramCost) -> String {
    if program.name == OWN_NAME { "tribunal".to_owned() } else { plain(&program.name) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(name: &str, starts: u64, expected: &str) {
        let commands = [
            ("run", "exec /usr/bin/java -jar kv.jar"),
            ("client", "exec python3 kv.py"),
            ("primary", "curl n1 | grep x"),
        ];
        let commands = commands.map(|(key, text)| ManifestCommand { key, text });
        let program = ProgramCost {
            name: name.to_owned(),
            starts,
            real_time: Duration::from_secs(15),
            calls: vec![("read".to_owned(), 5), ("futex".to_owned(), 2)],
        };
        let real = Duration::from_secs(20);
        let costs =
            Costs { real, simulated: real / 2, programs: &[program], commands: &commands, clients: 6 };
        let text = costs.text();
        assert!(
            costs.is_slow() && text.contains(" 75 %") && text.contains("7 calls, mostly read, futex"),
            "{text}"
        );
        assert!(text.contains(expected), "{text}");
    }

    #[test]
    fn the_advice_depends_on_what_the_program_is_to_the_manifest() {
        check("curl", 15, "instead of the command in `primary`");
        check("python3", 300, "a client that stays alive");
        check("python3", 6, "a lower --rate or --concurrency");
        check("java", 3, "a lighter JVM");
        check("sleep", 300, "starting sleep less often");
        check("worker", 3, "fewer --nodes");
    }
}
