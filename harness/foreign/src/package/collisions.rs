//! Finds a program whose link in `{data}` takes a name that a command wants for the server's own files.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use contract::program_files::SEPARATORS;

use super::Package;

impl Package {
    /// Why the server cannot work, if a command runs `./kv` and also uses `{data}/kv` as a directory or as the value of an option.
    pub(super) fn collision_with_data(&self) -> Option<String> {
        let directory = self.directory.as_deref()?;
        let on_machine = self.manifest.services.iter().filter(|service| service.image.is_none());
        let texts = Vec::from_iter(on_machine.flat_map(|service| service.texts()));
        let words = || texts.iter().flat_map(|text| text.split(SEPARATORS));
        let is_program = |name: &&str| {
            let is_executable =
                directory.join(name).metadata().is_ok_and(|file| file.permissions().mode() & 0o111 != 0);
            is_executable && self.files.contains_key(Path::new(name))
        };
        let mut programs = words().filter_map(|word| word.strip_prefix("./")).filter(is_program);
        let name = programs.find(|name| texts.iter().any(|text| is_place_for_data(text, name)))?;
        Some(format!(
            "{{data}}/{name} is a link to the program {name}, so the server cannot keep its files there; choose another name"
        ))
    }
}

/// Whether `text` has `{data}/NAME` in a position in which it cannot stand for a program.
fn is_place_for_data(text: &str, name: &str) -> bool {
    let path = format!("{{data}}/{name}");
    text.match_indices(&path).any(|(index, _)| {
        let before = text[..index].trim_end_matches(['"', '\'']);
        let after = &text[index + path.len()..];
        let command = before.rsplit([';', '&', '|', '\n']).next().unwrap_or_default();
        let is_argument = before.ends_with('=')
            || command.split_whitespace().any(|word| ["mkdir", "cd", &format!("./{name}")].contains(&word));
        after.starts_with('/') || (is_argument && (after.is_empty() || after.starts_with(SEPARATORS)))
    })
}

#[cfg(test)]
mod tests {
    use super::is_place_for_data;

    #[test]
    fn a_path_collides_with_a_program_unless_it_may_run_that() {
        for text in
            ["mkdir -p {data}/kv && ./kv", "DIR='{data}/kv' ./kv", "./kv --dir {data}/kv", "{data}/kv/log"]
        {
            assert!(is_place_for_data(text, "kv"), "{text}");
        }
        for text in ["./kv init && exec {data}/kv", "./kv --dir {data}/kv.db", "nice -n1 {data}/kv"] {
            assert!(!is_place_for_data(text, "kv"), "{text}");
        }
    }
}
