//! Reads archives that are built here: well-formed ones of each format, and damaged ones.

use std::io::Write;
use std::os::unix::fs::MetadataExt;

use flate2::write::GzEncoder;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use serde_json::{Value, json};
use tar::{EntryType, Header};
use tempfile::{TempDir, tempdir};

use super::archive::Archive;
use super::name::Name;
use super::*;

const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

/// An OCI layout that is being written.
struct Layout(TempDir);

impl Layout {
    fn new() -> Self {
        let directory = tempdir().unwrap();
        fs::create_dir_all(directory.path().join("blobs/sha256")).unwrap();
        Self(directory)
    }

    /// One image of `layers`, which are stored as they are.
    fn of(layers: &[Vec<u8>]) -> Self {
        let layout = Self::new();
        layout.index(&[layout.image(ARCHITECTURE, layers, <[u8]>::to_vec)]);
        layout
    }

    /// Returns its descriptor.
    fn blob(&self, bytes: &[u8]) -> Value {
        fs::write(self.path_of(bytes), bytes).unwrap();
        json!({ "digest": Digest::of(bytes) })
    }

    fn path_of(&self, blob: &[u8]) -> PathBuf {
        self.0.path().join("blobs/sha256").join(Digest::of(blob).hex())
    }

    fn image(&self, architecture: &str, layers: &[Vec<u8>], store: fn(&[u8]) -> Vec<u8>) -> Value {
        let diff_ids = Vec::from_iter(layers.iter().map(|layer| Digest::of(layer)));
        let config =
            json!({ "os": "linux", "architecture": architecture, "rootfs": { "diff_ids": diff_ids } });
        let layers = Vec::from_iter(layers.iter().map(|layer| self.blob(&store(layer))));
        let manifest = json!({ "config": self.blob(config.to_string().as_bytes()), "layers": layers });
        self.blob(manifest.to_string().as_bytes())
    }

    fn index(&self, manifests: &[Value]) {
        fs::write(self.0.path().join("index.json"), json!({ "manifests": manifests }).to_string()).unwrap();
    }
}

/// A tar file. Its entries are `DIRECTORY/`, `FILE=CONTENTS`, `LINK->TARGET` and `HARD_LINK=>TARGET`, with names that are not checked.
fn layer(entries: &str) -> Vec<u8> {
    let mut tar = tar::Builder::new(Vec::new());
    for entry in entries.split_whitespace() {
        let kinds = [("->", EntryType::Symlink), ("=>", EntryType::Link), ("=", EntryType::Regular)];
        let parsed =
            kinds.into_iter().find_map(|(separator, kind)| Some((entry.split_once(separator)?, kind)));
        let ((name, rest), kind) = parsed.unwrap_or(((entry, ""), EntryType::Directory));
        let (target, contents) = if kind.is_file() { ("", rest) } else { (rest, "") };
        let mut header = Header::new_old();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
        header.set_entry_type(kind);
        header.set_mode(0o4500);
        header.set_size(contents.len() as u64);
        header.set_cksum();
        tar.append(&header, contents.as_bytes()).unwrap();
    }
    tar.into_inner().unwrap()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Two frames, with a skippable one between them.
fn zstd(bytes: &[u8]) -> Vec<u8> {
    let [first, second] =
        [&bytes[..700], &bytes[700..]].map(|part| compress_to_vec(part, CompressionLevel::Fastest));
    [first, vec![0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7], second].concat()
}

/// Unpacks the first image at `path`, and lists its files in the form of [`layer`]. Nothing may appear or change beside them.
fn unpack(path: &Path) -> io::Result<String> {
    let cache = tempdir().unwrap();
    fs::write(cache.path().join("outside"), "kept").unwrap();
    let root = cache.path().join("root");
    let unpacked = Archive::open(path)
        .and_then(|archive| layer::unpack_all(&archive, &catalog::list(&archive)?[0].layers, &root));
    let outside = cache.path().join("outside");
    assert_eq!((fs::read(&outside).unwrap(), outside.metadata().unwrap().nlink()), (b"kept".to_vec(), 1));
    assert!(fs::read_dir(cache.path()).unwrap().count() <= 2);
    unpacked.map(|_| list(&root, &root).join(" "))
}

fn list(root: &Path, directory: &Path) -> Vec<String> {
    let mut paths = Vec::from_iter(fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()));
    paths.sort();
    let describe = |path: PathBuf| {
        let name = path.strip_prefix(root).unwrap().display();
        match fs::read_link(&path) {
            Ok(target) => vec![format!("{name}->{}", target.display())],
            Err(_) if path.is_dir() => [vec![format!("{name}/")], list(root, &path)].concat(),
            Err(_) => {
                assert_eq!(path.metadata().unwrap().mode() & 0o6600, 0o600);
                vec![format!("{name}={}", String::from_utf8_lossy(&fs::read(&path).unwrap()))]
            }
        }
    };
    paths.into_iter().flat_map(describe).collect()
}

/// `expected` is the list of files, or a part of the error.
#[track_caller]
fn check(layout: &Layout, expected: Result<&str, &str>) {
    match (unpack(layout.0.path()), expected) {
        (Ok(files), Ok(expected)) => assert_eq!(files, expected),
        (Err(error), Err(expected)) => assert!(error.to_string().contains(expected), "{error}"),
        (unpacked, _) => panic!("{unpacked:?} instead of {expected:?}"),
    }
}

#[track_caller]
fn check_layers(layers: &[&str], expected: Result<&str, &str>) {
    check(&Layout::of(&Vec::from_iter(layers.iter().map(|entries| layer(entries)))), expected);
}

#[test]
fn upper_layers_replace_and_hide_the_files_of_lower_ones() {
    check_layers(&["./ a=1 b=>a d/e=2", "a=3 d=4"], Ok("a=3 b=1 d=4"));
    check_layers(&["a=1 d/e=2", ".wh.a= .wh.d= .wh.missing="], Ok(""));
    check_layers(&["a=1", "a=2 .wh.a="], Ok("a=2"));
    check_layers(
        &["d/old=1 d/e/old=2 x=3", "d/e/new=4 d/.wh..wh..opq= d/last=5"],
        Ok("d/ d/e/ d/e/new=4 d/last=5 x=3"),
    );
    check_layers(&["usr/lib/ lib->usr/lib", "lib/a=1"], Ok("lib->usr/lib usr/ usr/lib/ usr/lib/a=1"));
}

#[test]
fn no_path_or_link_leaves_the_root() {
    check_layers(&["../outside=1"], Err("could leave the image"));
    check_layers(&["a=>../outside"], Err("could leave the image"));
    check_layers(&[".wh...="], Err("a whiteout must name a file"));
    check_layers(&["/outside=1"], Ok("outside=1"));
    check_layers(&["up->.. up/outside=1"], Ok("outside=1 up->.."));
    check_layers(&["a->../outside", "a=1"], Ok("a=1"));
    check_layers(&["up->..", "up/.wh.outside="], Ok("up->.."));
    check_layers(&["up->..", "a=>up/outside"], Err("No such file"));
    check_layers(&["a->../outside b=>a b=1"], Ok("a->../outside b=1"));
    check_layers(&["d/a=1 d->.. d/outside=2"], Ok("d->.. outside=2"));
    check_layers(&["a->a a/b=1"], Err("too many levels"));
}

#[test]
fn the_image_for_this_machine_is_taken_from_an_index_in_any_compression() {
    for store in [gzip, zstd] {
        let layout = Layout::new();
        let absent =
            json!({ "digest": Digest::of(b""), "platform": { "os": "linux", "architecture": "s390x" } });
        let other = layout.image("riscv64", &[layer("other=1")], store);
        layout.index(&[absent.clone(), other.clone()]);
        check(&layout, Err("only for linux/riscv64"));
        let platforms =
            json!({ "manifests": [absent, other, layout.image(ARCHITECTURE, &[layer("a=1 b=2")], store)] });
        layout.index(&[layout.blob(platforms.to_string().as_bytes())]);
        check(&layout, Ok("a=1 b=2"));
    }
}

#[test]
fn a_layer_with_another_digest_is_refused() {
    for store in [gzip, <[u8]>::to_vec] {
        let layout = Layout::new();
        layout.index(&[layout.image(ARCHITECTURE, &[layer("a=1")], store)]);
        fs::write(layout.path_of(&store(&layer("a=1"))), store(&layer("a=2"))).unwrap();
        check(&layout, Err("layer 1 of 1: its digest is"));
    }
}

#[test]
fn a_layer_that_would_expand_too_much_is_refused_before_it_is_written() {
    let header = |kind, bytes| {
        let mut header = Header::new_gnu();
        header.set_path("large").unwrap();
        header.set_entry_type(kind);
        header.set_size(bytes);
        header.set_cksum();
        [header.as_bytes(), &vec![b'a'; 2 << 20][..]].concat()
    };
    check(&Layout::of(&[header(EntryType::Regular, 2 << 30)]), Err("expands to more than 1024 MiB"));
    check(&Layout::of(&[header(EntryType::GNULongName, 2 << 20)]), Err("the header of a file is too long"));
}

#[test]
fn names_are_equal_in_every_spelling() {
    for spelling in ["docker.io/library/redis:latest", "library/redis", "localhost/redis"] {
        assert_eq!(Name::parse(spelling), Name::parse("redis"));
    }
    for other in ["redis:7", "quay.io/redis", "localhost:5000/redis", "bitnami/redis"] {
        assert_ne!(Name::parse(other).unwrap(), Name::parse("redis").unwrap());
    }
    assert_eq!(["--help", "./redis", "a b", "redis@md5:0"].map(Name::parse), [None; 4]);
}

#[test]
fn users_and_groups_are_found_as_in_docker() {
    let check = |user: &str, added: &[&str], expected: Result<&str, &str>| {
        let passwd = "root:x:0:0::/root:/bin/sh\nbroken\napp:x:7:8::/app:";
        let added = Vec::from_iter(added.iter().map(ToString::to_string));
        let account = Account::in_files(passwd, "app:x:8:\nssl:x:9:other,app", user, &added);
        let account = account.map(|it| format!("{}:{} {:?} {}", it.user, it.group, it.groups, it.home));
        assert_eq!(account.as_deref().map_err(String::as_str), expected);
    };
    check("", &[], Ok("0:0 [0] /root"));
    check("app", &[], Ok("7:8 [8, 9] /app"));
    check("7:5", &["app"], Ok("7:5 [5, 8] /app"));
    check("1000", &["3"], Ok("1000:0 [0, 3] /"));
    check("nobody", &[], Err("has no user \"nobody\" in its /etc/passwd"));
    check("app:none", &[], Err("has no group \"none\" in its /etc/group"));
}

#[test]
fn a_full_cache_drops_only_entries_that_are_not_in_use() {
    let directory = tempdir().unwrap();
    let cache = Cache { directory: directory.path().to_owned(), bytes_max: 25 };
    let entry = |key: &[u8]| cache.entry(Digest::of(key), |_| Ok(10)).unwrap();
    let in_use = entry(b"a");
    let unused = entry(b"b").path().to_owned();
    assert!(cache.entry(Digest::of(b"c"), |_| Err(invalid("damaged"))).is_err());
    assert!(unused.exists());
    let last = entry(b"c");
    assert_eq!([in_use.path(), &unused, last.path()].map(Path::exists), [true, false, true]);
    cache.entry(Digest::of(b"a"), |_| panic!("it is filled again")).unwrap();
}

#[test]
#[ignore = "long"]
fn random_layers_and_damaged_archives_change_nothing_outside_the_root() {
    const NAMES: [&str; 9] = ["a", "b", "..", "outside", "/", ".", ".wh.a", ".wh.outside", ".wh..wh..opq"];
    let mut unpacked = 0;
    for seed in 0..300 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut draw = |choices: &[&'static str]| choices[rng.random_range(0..choices.len())];
        let mut entry = || {
            [draw(&["", "a/", "b/"]), draw(&NAMES), draw(&["->", "->", "=>", "=", "/"]), draw(&NAMES)]
                .concat()
        };
        let mut layers = [(); 2].map(|()| layer(&[entry(), entry()].join(" ")));
        if seed % 3 == 0 {
            layers[0][rng.random_range(0..1024)] = rng.random();
        }
        let layout = Layout::new();
        layout.index(&[layout.image(ARCHITECTURE, &layers, if seed % 2 == 0 { zstd } else { gzip })]);
        let found = locate::by_reference(layout.0.path(), ".").unwrap();
        let path = layout.0.path().join("saved.tar");
        found.write_archive(&path).unwrap();
        if seed % 3 == 1 {
            let mut bytes = fs::read(&path).unwrap();
            let index = rng.random_range(512..bytes.len());
            bytes[index] = rng.random();
            fs::write(&path, bytes).unwrap();
        }
        unpacked += usize::from(unpack(&path).is_ok());
    }
    assert!((30..270).contains(&unpacked), "{unpacked}");
}

/// Whether `reference` finds an image in the layout called `directory`, whose index has these `annotations` for it.
fn is_found(reference: &str, directory: &str, annotations: Value) -> bool {
    let layout = Layout::new();
    let mut image = layout.image(ARCHITECTURE, &[], <[u8]>::to_vec);
    image["annotations"] = annotations;
    layout.index(&[image]);
    let listed = catalog::list(&Archive::open(layout.0.path()).unwrap()).unwrap();
    Name::parse(reference).unwrap().matches(&listed[0], directory.as_ref())
}

#[test]
fn a_tag_is_not_the_name_of_an_image() {
    let tag = |tag: &str| json!({ "org.opencontainers.image.ref.name": tag });
    let saved = |tag: &str| json!({ "io.containerd.image.name": format!("redis:{tag}"), "org.opencontainers.image.ref.name": tag });
    assert!(
        is_found("redis:alpine", "images", saved("alpine"))
            && is_found("redis:alpine", "redis", tag("alpine"))
    );
    assert!(!is_found("alpine", "images", saved("alpine")) && !is_found("alpine", "redis", tag("alpine")));
    assert!(!is_found("alpine", "alpine", saved("latest")));
}

#[test]
fn an_index_may_list_artifacts_and_platforms_that_were_not_saved() {
    let layout = Layout::new();
    let mut artifact = layout.blob(b"<component/>");
    artifact["mediaType"] = "application/xml".into();
    let absent = json!({ "digest": Digest::of(b"absent") });
    layout.index(&[artifact, absent.clone(), layout.image(ARCHITECTURE, &[layer("a=1")], <[u8]>::to_vec)]);
    assert_eq!(unpack(layout.0.path()).unwrap(), "a=1");
    layout.index(&[absent, layout.image("riscv64", &[], <[u8]>::to_vec)]);
    assert!(unpack(layout.0.path()).unwrap_err().to_string().ends_with("only for linux/riscv64"));
}

#[test]
fn one_message_has_the_commands_for_all_missing_images() {
    let builds = Builds {
        options: "-f compose.yaml".to_owned(),
        services: [("shop-web".to_owned(), "web".to_owned())].into(),
    };
    let missing = ["db:1@sha256:ab", "cache", "shop-web"].map(|reference| (reference, String::new())).into();
    assert_eq!(
        missing::error(&missing, &builds, "shop".as_ref()).to_string(),
        "the image \"cache\" was not found, nor were \"db:1@sha256:ab\", \"shop-web\"; in shop, run: docker compose -f compose.yaml \
         build web && docker pull cache && docker pull db:1@sha256:ab && docker tag db:1@sha256:ab db:1 && docker save -o cache.tar \
         cache db:1 shop-web"
    );
}

#[test]
fn a_name_that_no_registry_accepts_is_not_kept() {
    let name = "a".repeat(2_000) + ":1";
    assert!(!is_found(&name, "images", json!({ "io.containerd.image.name": name })));
}

#[test]
#[ignore = "long"]
fn directories_without_an_entry_have_a_limit() {
    let entries = Vec::from_iter((0..1_300).map(|number| format!("{number}/{}f=", "d/".repeat(40))));
    let refusal = unpack(Layout::of(&[layer(&entries.join(" "))]).0.path()).unwrap_err();
    assert!(refusal.to_string().ends_with("directories without an entry"), "{refusal}");
}
