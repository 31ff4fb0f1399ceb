//! From the machine code that ran to the functions of the source code that did not.
//!
//! A function of the source may have several copies, and may be inlined into others. It is unreached only if no code that may have run
//! has its name or one of its lines. Without line tables, nothing shows what was inlined, so only large functions are judged.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::origin::{is_generated, is_of_library};
use crate::{Binary, Function, Line, Origin, SourceFrame};

/// Compilers do not inline a function of this size while they keep a copy of it.
const NOT_INLINED_BYTES_MIN: u64 = 1024;

/// Parts of the names of functions that Go's compiler makes for `defer` and `go`.
const GO_WRAPPERS: [&str; 3] = [".deferwrap", ".gowrap", "·dwrap·"];

const CPP_EXTENSIONS: [&str; 7] = [".cc", ".cpp", ".cxx", ".C", ".h", ".hh", ".hpp"];

/// How generated files begin, within so many bytes.
const GENERATED_MARKS: [&str; 2] = ["DO NOT EDIT", "@generated"];
const HEADER_BYTES: u64 = 1024;

/// What some runs have left out of one program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unreached {
    pub program: String,
    /// The one with the most unreached code comes first.
    pub parts: Vec<Part>,
}

/// A source file. Without line tables, a module or a namespace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    pub name: String,
    pub entered: Vec<SourceFunction>,
    /// The largest comes first.
    pub unreached: Vec<SourceFunction>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceFunction {
    pub name: String,
    /// The numbers of its lines that have code. There are none without line tables.
    pub lines: BTreeSet<u32>,
    /// Of its largest copy.
    pub code_bytes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    part: String,
    function: String,
    /// The first line of a function of C++, whose overloads share their name.
    overload: Option<u32>,
}

/// All that is part of code that may have run.
#[derive(Debug, Default)]
struct Reached {
    functions: BTreeSet<Key>,
    lines: BTreeSet<Line>,
}

impl Unreached {
    /// `entered` has an element for each of the functions of `binary`.
    pub(super) fn of(program: String, binary: &Binary, entered: &[bool]) -> Self {
        let mut reached = Reached::default();
        let mut candidates: BTreeMap<Key, (SourceFunction, bool)> = BTreeMap::new();
        for (function, &is_entered) in binary.functions().iter().zip(entered) {
            let may_have_run = match function.origin {
                Origin::Own => is_entered,
                Origin::Generated => true,
                // Go does not compile a program's code into the packages that it imports.
                Origin::Dependency | Origin::Runtime if binary.is_go() => continue,
                Origin::Dependency | Origin::Runtime => true,
            };
            let places = Vec::from_iter(binary.line_starts(function).into_iter().map(|it| binary.source(it)));
            if may_have_run {
                places.iter().flatten().for_each(|frame| reached.add(frame));
            }
            if function.origin == Origin::Own
                && let Some((key, lines)) = describe(&program, binary, function, &places)
            {
                let (candidate, has_entered_copy) = candidates.entry(key).or_default();
                candidate.lines.extend(lines);
                candidate.code_bytes = candidate.code_bytes.max(function.size());
                *has_entered_copy |= is_entered;
            }
        }
        let mut parts: BTreeMap<String, Part> = BTreeMap::new();
        for (key, (function, is_entered)) in candidates {
            let new = || Part { name: key.part.clone(), entered: Vec::new(), unreached: Vec::new() };
            let function = SourceFunction { name: key.function.clone(), ..function };
            if is_entered {
                parts.entry(key.part.clone()).or_insert_with(new).entered.push(function);
            } else if !reached.may_contain(&key, &function) {
                parts.entry(key.part.clone()).or_insert_with(new).unreached.push(function);
            }
        }
        let mut parts = Vec::from_iter(parts.into_values().filter(Part::is_handwritten));
        for part in &mut parts {
            part.unreached.sort_by_key(|function| Reverse(function.code_bytes));
        }
        parts.sort_by_key(|part| Reverse(part.unreached_bytes()));
        Self { program, parts }
    }

    /// The number of its unreached functions.
    pub fn count(&self) -> usize {
        self.parts.iter().map(|part| part.unreached.len()).sum()
    }

    /// The number of its functions that were entered.
    pub fn entered_count(&self) -> usize {
        self.parts.iter().map(|part| part.entered.len()).sum()
    }

    pub fn has_lines(&self) -> bool {
        self.parts.iter().any(Part::is_file)
    }
}

impl Part {
    pub fn unreached_bytes(&self) -> u64 {
        self.unreached.iter().map(|function| function.code_bytes).sum()
    }

    pub fn is_file(&self) -> bool {
        self.entered.iter().chain(&self.unreached).any(|function| !function.lines.is_empty())
    }

    fn is_handwritten(&self) -> bool {
        let name = self.name.as_str();
        !self.is_file() || !(is_of_library(name) || is_generated(name) || has_generated_header(name.as_ref()))
    }
}

impl Reached {
    fn add(&mut self, SourceFrame { function, line }: &SourceFrame) {
        let Some(line) = line else { return };
        self.functions.extend(function.clone().map(|function| Key {
            part: line.file.clone(),
            function,
            overload: None,
        }));
        self.lines.insert(line.clone());
    }

    fn may_contain(&self, key: &Key, function: &SourceFunction) -> bool {
        if function.lines.is_empty() {
            return function.code_bytes < NOT_INLINED_BYTES_MIN;
        }
        // The first and the last line of a closure also have code of the function around it.
        let count = function.lines.len();
        let mut lines = function.lines.iter().take(count.max(3) - 1).skip(usize::from(2 < count));
        // The name does not say which overload has run, so any line of a function with that name counts.
        let has_name = self.functions.contains(&Key { overload: None, ..key.clone() });
        let has_line = |&number: &u32| self.lines.contains(&Line { file: key.part.clone(), number });
        (has_name && (key.overload.is_none() || function.lines.iter().any(has_line))) || lines.any(has_line)
    }
}

/// Which function of the source the machine code with these `places` belongs to, and its own lines. `None` if that has no name.
fn describe(
    program: &str,
    binary: &Binary,
    function: &Function,
    places: &[Vec<SourceFrame>],
) -> Option<(Key, Vec<u32>)> {
    let name = binary.source(function.code.start).pop()?.function?;
    if GO_WRAPPERS.iter().any(|wrapper| name.contains(wrapper)) {
        return None;
    }
    let own = places.iter().filter_map(|frames| frames.last()?.line.as_ref());
    let Some(file) = own.clone().next().map(|line| &line.file) else {
        let module = name.split('<').next().and_then(|path| path.rsplit_once("::"));
        let part = module.map_or(program, |(module, _)| module).to_owned();
        return Some((Key { part, function: name, overload: None }, Vec::new()));
    };
    let lines = own.filter(|line| line.file == *file && line.number != 0).map(|line| line.number);
    let lines = Vec::from_iter(lines);
    let is_cpp = CPP_EXTENSIONS.iter().any(|extension| file.ends_with(extension));
    let overload = if is_cpp { lines.first().copied() } else { None };
    Some((Key { part: file.clone(), function: name, overload }, lines))
}

/// Whether this machine has the source file, and that says of itself that it is generated.
fn has_generated_header(path: &Path) -> bool {
    let mut header = Vec::new();
    if path.is_absolute() && path.is_file() {
        // Otherwise its name has to tell.
        drop(File::open(path).and_then(|file| file.take(HEADER_BYTES).read_to_end(&mut header)));
    }
    GENERATED_MARKS.iter().any(|mark| memchr::memmem::find(&header, mark.as_bytes()).is_some())
}
