//! The classes and methods of a JVM, as its agent describes them.

use std::collections::BTreeMap;

use binaries::{SiteKind, bytecode, printable};
use nemesis_policy::fault::FunctionName;
use nix::errno::Errno;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::protocol;
use crate::code::files::short_name;
use crate::code::stalls::Site;
use crate::tracee::Tracee;

/// How the names of the JDK's classes begin.
const JDK_PACKAGES: [&str; 5] = ["java/", "javax/", "jdk/", "sun/", "com/sun/"];

/// The program's own classes share so many parts of their package with its main class, as in `org/apache/zookeeper`.
const OWN_PACKAGE_PARTS: usize = 3;

/// One in so many sampled methods may be from a dependency. The main class may be a mere launcher, so the share is large.
const DEPENDENCY_ONE_IN: u32 = 4;

/// Later classes get no breakpoints.
const METHODS_MAX: usize = 1 << 20;

/// A class file has 16 bits for its numbers of methods, bytes of code and lines.
const COUNT_MAX: u64 = u16::MAX as u64;

const LINE_ENTRY_BYTES: u64 = 16;

/// A `jmethodID`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MethodId(pub(super) u64);

#[derive(Debug, Default)]
pub(super) struct Classes {
    all: Vec<Class>,
    /// Positions in `all`.
    by_method: BTreeMap<MethodId, usize>,
    methods: Vec<MethodId>,
    own_methods: Vec<MethodId>,
}

#[derive(Debug)]
pub(super) struct Class {
    /// Such as `org/apache/zookeeper/server/quorum/Leader$Proposal`.
    name: String,
    /// As a [`Site`] has it: `Leader_Proposal`.
    pub(super) short_name: String,
    source_file: Option<String>,
    pub(super) methods: Vec<MethodId>,
}

#[derive(Debug)]
pub(super) struct Method<'a> {
    class: &'a Class,
    name: String,
    /// Of the names of its class and itself, and of its descriptor.
    hash: u32,
    pub(super) sites: Vec<(u16, SiteKind)>,
    /// The offset at which each line begins, and its number.
    lines: Vec<(u64, u32)>,
}

impl Classes {
    /// Returns the class, unless it is generated or belongs to the JDK.
    pub(super) fn add(
        &mut self,
        tracee: &Tracee,
        [signature, source_file, methods, count]: [u64; 4],
    ) -> Result<Option<&Class>, Errno> {
        let signature = text(tracee, signature)?;
        let name =
            signature.strip_prefix('L').and_then(|name| name.strip_suffix(';')).ok_or(Errno::EINVAL)?;
        let is_generated = name.contains("$$") || name.contains("$Proxy");
        let is_of_jdk = JDK_PACKAGES.iter().any(|package| name.starts_with(package));
        let short_name = short_name(name);
        if is_generated || is_of_jdk || short_name.is_empty() || METHODS_MAX <= self.methods.len() {
            return Ok(None);
        }
        let methods = array(tracee, methods, count, 8)?;
        let methods =
            Vec::from_iter(methods.as_chunks().0.iter().map(|id| MethodId(u64::from_ne_bytes(*id))));
        if methods.is_empty() {
            return Ok(None);
        }
        // The main class is the first one that is loaded.
        let main = self.all.first().map_or(name, |main| &main.name);
        if name.starts_with(own_package(main)) {
            self.own_methods.extend(&methods);
        }
        self.methods.extend(&methods);
        self.by_method.extend(methods.iter().map(|method| (*method, self.all.len())));
        self.all.push(Class {
            name: name.to_owned(),
            short_name,
            source_file: text(tracee, source_file).ok(),
            methods,
        });
        Ok(self.all.last())
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// The methods of the classes with this `short_name`.
    pub(super) fn methods_of<'a>(&'a self, short_name: &'a str) -> impl Iterator<Item = &'a MethodId> {
        self.all.iter().filter(move |class| class.short_name == short_name).flat_map(|class| &class.methods)
    }

    pub(super) fn draw_method(&self, rng: &mut ChaCha8Rng) -> Option<MethodId> {
        let methods = if rng.random_ratio(1, DEPENDENCY_ONE_IN) { &self.methods } else { &self.own_methods };
        methods.get(rng.random_range(0..methods.len().max(1))).copied()
    }

    /// Reads the [`protocol::Method`] at `address`.
    pub(super) fn read_method(&self, tracee: &Tracee, address: u64) -> Result<Method<'_>, Errno> {
        let [id, name, descriptor, bytecode, bytecode_length, lines, line_count] =
            tracee.read_words(address)?;
        let parts = protocol::Method { id, name, descriptor, bytecode, bytecode_length, lines, line_count };
        let class = &self.all[*self.by_method.get(&MethodId(parts.id)).ok_or(Errno::EINVAL)?];
        let name = text(tracee, parts.name)?;
        let hash =
            crc32fast::hash(format!("{}.{name}{}", class.name, text(tracee, parts.descriptor)?).as_bytes());
        let sites = bytecode::sites(&array(tracee, parts.bytecode, parts.bytecode_length, 1)?);
        let table = array(tracee, parts.lines, parts.line_count, LINE_ENTRY_BYTES)?;
        let entry = |bytes: &[u8; 16]| {
            let entry = u128::from_le_bytes(*bytes);
            (entry as u64, (entry >> 64) as u32)
        };
        Ok(Method { class, name, hash, sites, lines: table.as_chunks().0.iter().map(entry).collect() })
    }
}

impl Method<'_> {
    /// The instruction at `offset`. Its address is the same in every JVM that has this class.
    pub(super) fn site(&self, offset: u16) -> Site {
        Site { file: self.class.short_name.clone(), address: u64::from(self.hash) << 16 | u64::from(offset) }
    }

    /// All of its sites if it is this `function`, and otherwise none.
    pub(super) fn sites_if_called(&self, function: FunctionName) -> Vec<Site> {
        if FunctionName::of(&format!("{}.{}", self.class.name, self.name)) != Some(function) {
            return Vec::new();
        }
        self.sites.iter().map(|(offset, _)| self.site(*offset)).collect()
    }

    /// As in a stack trace: `kv.Store.add (Store.java:12)`.
    pub(super) fn place(&self, offset: u16) -> String {
        let function = self.function();
        let line = self.lines.iter().filter(|(start, _)| *start <= offset.into()).max();
        match (&self.class.source_file, line) {
            (Some(file), Some((_, number))) => format!("{function} ({file}:{number})"),
            _ => format!("{function} ({})", self.site(offset)),
        }
    }

    pub(super) fn function(&self) -> String {
        format!("{}.{}", self.class.name.replace('/', "."), self.name)
    }
}

/// With its last slash. It is empty for a class without a package.
fn own_package(main: &str) -> &str {
    &main[..main.match_indices('/').take(OWN_PACKAGE_PARTS).last().map_or(0, |(index, _)| index + 1)]
}

fn text(tracee: &Tracee, address: u64) -> Result<String, Errno> {
    Ok(printable(&tracee.read_path(address)?))
}

fn array(tracee: &Tracee, address: u64, count: u64, element_bytes: u64) -> Result<Vec<u8>, Errno> {
    if COUNT_MAX < count {
        return Err(Errno::EINVAL);
    }
    tracee.read(address, (count * element_bytes) as usize)
}
