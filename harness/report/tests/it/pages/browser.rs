//! Opens pages in a real browser. Chromium is started once for all of them: each page is a frame of the same document.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use serde_json::Value;

/// Records errors of the page's scripts from the beginning, and draws at once, so that scripts see what their clicks did.
const BEFORE: &str = "<script>
window.failures = [];
window.onerror = (text) => failures.push(text);
window.requestAnimationFrame = (draw) => { draw(performance.now()); return 0; };
window.seen = { failures };
const text = (id) => document.getElementById(id).textContent;
</script>";

/// Leaves what was seen in each frame as the text of the document.
const COLLECT: &str = r#"<script>
window.addEventListener("load", () => {
  const seen = {};
  for (const frame of document.querySelectorAll("iframe")) seen[frame.name] = frame.contentWindow.seen;
  document.body.replaceChildren(JSON.stringify(seen));
});
</script>"#;

/// A page to open.
pub(crate) struct Visit {
    pub(crate) name: &'static str,
    pub(crate) page: String,
    /// Run one after another when the page has been loaded. They leave what they see in the object `seen`.
    pub(crate) scripts: &'static [&'static str],
}

/// The path of Chromium.
pub(crate) struct Browser(PathBuf);

impl Browser {
    /// Chromium, if it is installed.
    pub(crate) fn find() -> Option<Self> {
        let directories: Vec<PathBuf> = env::split_paths(&env::var_os("PATH")?).collect();
        let names = ["chromium", "chromium-browser", "google-chrome"].into_iter();
        let mut paths = names.flat_map(|name| directories.iter().map(move |directory| directory.join(name)));
        paths.find(|path| path.is_file()).map(Self)
    }

    /// Opens all pages. Returns what the scripts of each have seen, by its name.
    pub(crate) fn open(&self, visits: &[Visit]) -> Result<Value, Box<dyn Error + Send + Sync>> {
        let directory = tempfile::tempdir()?;
        let mut frames = String::new();
        for Visit { name, page, scripts } in visits {
            let scripts: String = scripts.iter().map(|script| format!("<script>{script}</script>")).collect();
            let page = page.replacen("<head>", &format!("<head>{BEFORE}"), 1);
            let page = page.replacen("</body>", &format!("{scripts}</body>"), 1);
            fs::write(directory.path().join(format!("{name}.html")), page)?;
            frames
                .push_str(&format!("<iframe name={name} src={name}.html width=1200 height=900></iframe>\n"));
        }
        let document = directory.path().join("all.html");
        fs::write(&document, format!("<!doctype html><body>{COLLECT}{frames}</body>"))?;
        self.text_of(&document, directory.path())
    }

    fn text_of(&self, document: &Path, directory: &Path) -> Result<Value, Box<dyn Error + Send + Sync>> {
        let mut command = Command::new(&self.0);
        command.args(["--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking"]);
        command.args(["--disable-component-update", "--disable-sync", "--disable-quic"]);
        // The frames are files, too.
        command.arg("--allow-file-access-from-files");
        // Chromium does not start as root otherwise.
        if fs::metadata("/proc/self").is_ok_and(|own| std::os::unix::fs::MetadataExt::uid(&own) == 0) {
            command.arg("--no-sandbox");
        }
        command.arg(format!("--user-data-dir={}", directory.join("profile").display()));
        let shown = String::from_utf8(command.arg("--dump-dom").arg(document).output()?.stdout)?;
        let body = shown.rsplit_once("<body>").ok_or("the browser showed nothing")?.1;
        let text = body.split("</body>").next().unwrap_or_default().trim();
        let text =
            text.replace("&lt;", "<").replace("&gt;", ">").replace("&nbsp;", " ").replace("&amp;", "&");
        Ok(serde_json::from_str(&text).map_err(|error| format!("{error}: {text:.500}"))?)
    }
}
