//! Makes the program `java` load the agent.

use std::fs::File;
use std::io::{self, Read};

use memchr::memmem;

use crate::host::Step;

/// The agent is the synthetic file `/proc/tribunal-agent`, so it also exists in images.
pub(crate) const AGENT_NAME: &str = "tribunal-agent";
pub(crate) const AGENT: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/jvm-agent.so"));

/// The launcher of a JDK calls this function, and names it within so many bytes.
const LAUNCH_FUNCTION: &[u8] = b"JLI_Launch";
const LAUNCHER_BYTES_MAX: u64 = 64 << 10;

impl Step<'_> {
    /// Before the first instruction of a program. If that is `java`, it gets `-agentpath` as its first argument.
    ///
    /// `JAVA_TOOL_OPTIONS` would make the JVM print a line, and would reach the programs that it starts.
    pub(in crate::code) fn add_jvm_agent(&mut self) -> io::Result<()> {
        if !is_java(&format!("/proc/{}/exe", self.thread.tracee.tid())) {
            return Ok(());
        }
        self.process().jvm = Some(Box::default());
        let auxv_words = self.process().auxv.len() / 8;
        let tracee = &self.thread.tracee;
        // The stack has the number of arguments, two lists that each end with 0, and the auxiliary vector.
        let mut regs = tracee.registers()?;
        let word = |index: usize| tracee.read_words(regs.rsp + 8 * index as u64).map(|[word]| word);
        let mut words = vec![word(0)?];
        for _list in 0..2 {
            while let pointer @ 1.. = word(words.len())? {
                words.push(pointer);
            }
            words.push(0);
        }
        for _ in 0..auxv_words {
            words.push(word(words.len())?);
        }
        let option = format!("-agentpath:/proc/{AGENT_NAME}");
        // The launcher executes itself again if it has to change `LD_LIBRARY_PATH`.
        if words[0] == 0 || tracee.read_path(words[2]).is_ok_and(|first| first == option.as_bytes()) {
            return Ok(());
        }
        let option_address = regs.rsp + 8 * words.len() as u64 - (option.len() as u64 + 1);
        words[0] += 1;
        words.insert(2, option_address);
        regs.rsp = (option_address - 8 * words.len() as u64) / 16 * 16;
        tracee.write_words(regs.rsp, &words)?;
        tracee.write(option_address, &[option.as_bytes(), &[0]].concat())?;
        tracee.set_registers(regs)
    }
}

fn is_java(program: &str) -> bool {
    let mut start = Vec::new();
    std::fs::read_link(program).is_ok_and(|path| path.ends_with("java"))
        && File::open(program).and_then(|file| file.take(LAUNCHER_BYTES_MAX).read_to_end(&mut start)).is_ok()
        && memmem::find(&start, LAUNCH_FUNCTION).is_some()
}
