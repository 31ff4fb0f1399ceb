//! Reads all files of a project into one tree, with its variables replaced and with `include` and `extends` resolved.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use contract::user_file::ManifestError;
use nemesis_policy::UnknownName;

use super::draft::{Origin, read_text};
use super::interpolation::Variables;
use super::yaml::{self, Node, SIZE_MAX, Value};
use super::{env_file, merge};

/// The longest chain of `include` and `extends`. A cycle reaches it.
const DEPTH_MAX: usize = 32;

/// The most files that a project reads.
const FILES_MAX: usize = 1_000;

/// The files that `docker compose` reads without an option, and those of which it merges the first into them.
const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

const NAME_VARIABLE: &str = "COMPOSE_PROJECT_NAME";

/// A project as one Compose file.
pub(super) struct Loaded {
    pub(super) name: String,
    pub(super) root: Node,
}

#[derive(Default)]
struct Loader {
    files: usize,
    size: usize,
    depth: usize,
}

/// The variables of the `environment`, and then those of the file `.env` in `directory`.
pub(super) fn variables(
    directory: &Path,
    environment: &BTreeMap<String, String>,
) -> Result<Variables, ManifestError> {
    let mut variables = Variables::new(environment.clone());
    let values = read_variables(&default_env_file(directory), &mut variables)?;
    variables.add_defaults(values);
    Ok(variables)
}

/// The files that `docker compose up` would merge into the one at `path`.
pub(super) fn overrides(path: &Path, variables: &Variables) -> Vec<PathBuf> {
    let name = path.file_name().unwrap_or_default();
    if let Some(list) = variables.get("COMPOSE_FILE") {
        let mut names = list.split(variables.get("COMPOSE_PATH_SEPARATOR").map_or(":", String::as_str));
        let is_first = names.next().is_some_and(|first| first.trim_start_matches("./") == name);
        return if is_first { names.map(|name| path.with_file_name(name)).collect() } else { Vec::new() };
    }
    if !DEFAULT_FILES.iter().any(|default| *default == name) {
        return Vec::new();
    }
    Vec::from_iter(OVERRIDE_FILES.iter().map(|name| path.with_file_name(name)).find(|path| path.is_file()))
}

/// The project of the files at `paths`, whose relative paths count from `directory`.
pub(super) fn load(
    paths: &[PathBuf],
    directory: &Path,
    variables: &mut Variables,
) -> Result<Loaded, ManifestError> {
    let mut loader = Loader::default();
    let roots = loader.parse_all(paths, directory)?;
    let name = project_name(&roots, directory, variables)?;
    variables.add_defaults(BTreeMap::from([(NAME_VARIABLE.to_owned(), name.clone())]));
    Ok(Loaded { name, root: loader.merge_all(roots, variables)? })
}

impl Loader {
    fn parse_all(&mut self, paths: &[PathBuf], directory: &Path) -> Result<Vec<Node>, ManifestError> {
        let mut roots = Vec::new();
        for path in paths {
            let file = Origin { directory: directory.into(), ..Origin::file(path) };
            self.files += 1;
            if FILES_MAX < self.files {
                return Err(file.error(format!("the project reads more than the limit of {FILES_MAX} files")));
            }
            let root = yaml::parse(&read_text(path)?, &file)?;
            root.entries()?;
            self.count(&root)?;
            roots.push(root);
        }
        Ok(roots)
    }

    fn merge_all(&mut self, roots: Vec<Node>, variables: &mut Variables) -> Result<Node, ManifestError> {
        let mut all = Node::new(&roots[0].origin, Value::Map(Vec::new()));
        for mut root in roots {
            prepare(&mut root, variables)?;
            for include in root.remove("include").as_ref().map_or(Ok(&[][..]), Node::items)? {
                merge::project(&mut all, self.nested(include, |loader| loader.include(include, variables))?);
            }
            let mut extended = Vec::new();
            for service in root.entries_of("services")? {
                extended.push(self.extend(&service.node, [&root, &all], variables)?);
            }
            let services = root.get_mut("services").map(Node::entries_mut).unwrap_or_default();
            services.iter_mut().zip(extended).for_each(|(service, node)| service.node = node);
            merge::project(&mut all, root);
        }
        merge::finish(&mut all);
        Ok(all)
    }

    /// The project that an item of `include` names. It has a directory and variables of its own.
    fn include(&mut self, item: &Node, variables: &mut Variables) -> Result<Node, ManifestError> {
        let paths_of = |node: &Node| node.one_or_more().iter().map(path).collect::<Result<Vec<_>, _>>();
        let is_long = matches!(item.value, Value::Map(_));
        if is_long {
            item.only_keys(&["path", "project_directory", "env_file"])?;
        }
        let paths = paths_of(if is_long { item.required("path")? } else { item })?;
        let first = paths.first().ok_or_else(|| item.origin.error("this names no file"))?;
        if let Some(missing) = paths.iter().find(|path| !path.is_file()) {
            return Err(item.origin.error(format!("there is no file {}", missing.display())));
        }
        let directory = item.get("project_directory").map(path).transpose()?;
        let directory = directory.as_deref().unwrap_or(first.parent().unwrap_or(first));
        let env_files = item.get("env_file").map_or_else(|| Ok(default_env_file(directory)), paths_of)?;
        let values = read_variables(&env_files, variables)?;
        let roots = self.parse_all(&paths, directory)?;
        variables.with_defaults(values, |variables| {
            let mut root = self.merge_all(roots, variables)?;
            root.remove("name");
            let services = root.get_mut("services").map(Node::entries_mut).unwrap_or_default();
            services.iter_mut().for_each(|service| inherit_variables(&mut service.node, variables));
            Ok(root)
        })
    }

    /// `service`, merged into the one that it extends. Without a file, that is in one of the `roots`.
    fn extend(
        &mut self,
        service: &Node,
        roots: [&Node; 2],
        variables: &mut Variables,
    ) -> Result<Node, ManifestError> {
        let mut own = service.clone();
        own.remove("extends");
        let Some(extends) = service.get("extends") else { return Ok(own) };
        let is_long = matches!(extends.value, Value::Map(_));
        if is_long {
            extends.only_keys(&["service", "file"])?;
        }
        let name = if is_long { extends.required("service")? } else { extends }.text()?;
        let mut other_file = None;
        if let Some(file) = extends.get("file").map(path).transpose()? {
            let mut root =
                self.parse_all(std::slice::from_ref(&file), file.parent().unwrap_or(&file))?.remove(0);
            prepare(&mut root, variables)?;
            other_file = Some(root);
        }
        let roots = other_file.as_ref().map_or(roots, |root| [root; 2]);
        let Some(base) = roots.iter().find_map(|root| root.get("services")?.get(&name)) else {
            let names = roots[0].entries_of("services")?.iter().map(|service| service.key.as_str());
            return Err(extends.origin.error(UnknownName::new("service", &name, names).to_string()));
        };
        self.count(base)?;
        let mut merged = self.nested(extends, |loader| loader.extend(base, roots, variables))?;
        merge::service(&mut merged, own);
        Ok(merged)
    }

    fn nested(
        &mut self,
        at: &Node,
        work: impl FnOnce(&mut Self) -> Result<Node, ManifestError>,
    ) -> Result<Node, ManifestError> {
        if DEPTH_MAX <= self.depth {
            return Err(at
                .origin
                .error(format!("this leads back to itself, or through more than {DEPTH_MAX} others")));
        }
        self.depth += 1;
        let result = work(self);
        self.depth -= 1;
        result
    }

    fn count(&mut self, node: &Node) -> Result<(), ManifestError> {
        self.size += node.size();
        if SIZE_MAX < self.size {
            return Err(node
                .origin
                .error(format!("the project exceeds the limit of {} MiB", SIZE_MAX >> 20)));
        }
        Ok(())
    }
}

fn prepare(root: &mut Node, variables: &mut Variables) -> Result<(), ManifestError> {
    variables.fill_tree(root)?;
    let services = root.get_mut("services").map(Node::entries_mut).unwrap_or_default();
    services.iter_mut().try_for_each(|service| merge::normalize(&mut service.node))
}

/// Gives the entries of `environment` without a value those of the `variables`.
fn inherit_variables(service: &mut Node, variables: &Variables) {
    for entry in service.get_mut("environment").map(Node::entries_mut).unwrap_or_default() {
        if let (Value::Null, Some(value)) = (&entry.node.value, variables.get(&entry.key)) {
            entry.node.value = Value::Text(value.clone());
        }
    }
}

pub(super) fn path(node: &Node) -> Result<PathBuf, ManifestError> {
    Ok(node.origin.directory.join(node.text()?))
}

fn default_env_file(directory: &Path) -> Vec<PathBuf> {
    let path = directory.join(".env");
    if path.is_file() { vec![path] } else { Vec::new() }
}

fn read_variables(
    paths: &[PathBuf],
    variables: &mut Variables,
) -> Result<BTreeMap<String, String>, ManifestError> {
    let mut values = BTreeMap::new();
    paths.iter().try_for_each(|path| env_file::read(path, variables, &mut values))?;
    Ok(values)
}

fn project_name(
    roots: &[Node],
    directory: &Path,
    variables: &mut Variables,
) -> Result<String, ManifestError> {
    let stated = roots.iter().rev().find_map(|root| root.get("name"));
    let name = match (variables.get(NAME_VARIABLE).cloned(), stated) {
        (Some(name), _) => name,
        (None, Some(name)) => {
            variables.fill(&name.text()?, &BTreeMap::new()).map_err(|message| name.origin.error(message))?
        }
        (None, None) => {
            let absolute = directory.join(".").canonicalize().unwrap_or_default();
            absolute.file_name().unwrap_or_default().to_string_lossy().into_owned()
        }
    };
    let mut name = name.to_lowercase();
    name.retain(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '_'));
    Ok(name.trim_start_matches(['-', '_']).to_owned())
}
