//! Looks up users and groups in the `/etc/passwd` and `/etc/group` of an image, by the rules of Docker.

use std::path::Path;

use nemesis_policy::in_root::resolve;
use nemesis_policy::safe_open;
use serde::{Deserialize, Serialize};

/// No more of either file is read.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// The user that runs the programs of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Account {
    pub(crate) user: u32,
    pub(crate) group: u32,
    /// All its groups, `group` included.
    pub(crate) groups: Vec<u32>,
    pub(crate) home: String,
}

/// A line of either file.
struct Line<'a> {
    name: &'a str,
    id: u32,
    /// The fields after the id.
    rest: Vec<&'a str>,
}

impl Account {
    /// `user` is `USER` or `USER:GROUP`, each a name or a number. If it is empty, it is root. The error continues a sentence that begins
    /// with the image.
    pub(crate) fn find(root: &Path, user: &str, added_groups: &[String]) -> Result<Self, String> {
        let read = |path: &str| {
            let bytes =
                resolve(root, path.as_ref()).and_then(|path| safe_open::read_begin(&path, FILE_BYTES_MAX));
            String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
        };
        Self::in_files(&read("/etc/passwd"), &read("/etc/group"), user, added_groups)
    }

    #[cfg(target_os = "linux")]
    pub(crate) fn identity(&self) -> nemesis::lab::Identity {
        nemesis::lab::Identity { user: self.user, group: self.group, groups: self.groups.clone() }
    }

    pub(super) fn in_files(
        passwd: &str,
        groups: &str,
        user: &str,
        added_groups: &[String],
    ) -> Result<Self, String> {
        let (user, group) = user.split_once(':').unwrap_or((user, ""));
        let user = if user.is_empty() { "0" } else { user };
        let line = lines(passwd).find(|line| line.name == user || Some(line.id) == number(user));
        let id = line.as_ref().map(|line| line.id).or_else(|| number(user));
        let field = |index: usize| line.as_ref().and_then(|line| line.rest.get(index).copied());
        let find_group = |name: &str| {
            let id = lines(groups).find(|line| line.name == name).map(|line| line.id);
            id.or_else(|| number(name)).ok_or_else(|| format!("has no group {name:?} in its /etc/group"))
        };
        let mut all = added_groups.iter().map(|name| find_group(name)).collect::<Result<Vec<_>, _>>()?;
        let primary =
            if group.is_empty() { field(0).and_then(number).unwrap_or(0) } else { find_group(group)? };
        if let (Some(user), "") = (&line, group) {
            let has_user = |line: &Line<'_>| {
                line.rest.first().is_some_and(|members| members.split(',').any(|name| name == user.name))
            };
            all.extend(lines(groups).filter(has_user).map(|line| line.id));
        }
        all.push(primary);
        all.sort_unstable();
        all.dedup();
        Ok(Self {
            user: id.ok_or_else(|| format!("has no user {user:?} in its /etc/passwd"))?,
            group: primary,
            groups: all,
            home: field(2).filter(|home| !home.is_empty()).unwrap_or("/").to_owned(),
        })
    }
}

fn lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    text.lines().filter_map(|line| {
        let mut fields = line.trim().split(':');
        Some(Line { name: fields.next()?, id: number(fields.nth(1)?)?, rest: fields.collect() })
    })
}

/// The highest number stands for no id.
fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|id| *id < u32::MAX)
}
