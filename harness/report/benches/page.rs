//! What a page costs: `cargo bench -p report` for 100,000 and 1,000,000 operations on 50 nodes, `cargo bench -p report -- FOLDER` for the
//! run in that directory.
//!
//! The time to write it, its size, and, where Chromium is installed, the time until a click is answered: until every panel has drawn again.
#![expect(clippy::disallowed_methods, reason = "a benchmark measures time")]

#[path = "../tests/it/pages/browser.rs"]
mod browser;
#[path = "../tests/it/pages/runs.rs"]
mod runs;

use std::error::Error;
use std::path::Path;
use std::time::Instant;

use browser::{Browser, Visit};
use report::Run;

const NODES: usize = 50;

const CLICK: &str = r#"const began = performance.now(); document.querySelector("button.show").click();"#;

/// What a click has queued has been done when the next script begins.
const ANSWERED: &str = "seen.click_ms = performance.now() - began;";

fn main() -> Result<(), Box<dyn Error + Send + Sync>> {
    // Cargo adds an option of its own.
    match std::env::args().skip(1).find(|argument| !argument.starts_with("--")) {
        Some(directory) => measure(&Run::read(Path::new(&directory))?),
        None => {
            [100_000, 1_000_000].into_iter().try_for_each(|count| measure(&runs::stale_read(count, NODES)?))
        }
    }
}

fn measure(run: &Run) -> Result<(), Box<dyn Error + Send + Sync>> {
    let begin = Instant::now();
    let page = runs::page(run);
    let ms = begin.elapsed().as_secs_f64() * 1e3;
    let mb = page.len() as f64 / 1e6;
    println!("{} operations: written in {ms:.0} ms, {mb:.1} MB", run.history.operations().len());
    if let Some(browser) = Browser::find() {
        let seen = browser.open(&[Visit { name: "large", page, scripts: &[CLICK, ANSWERED] }])?;
        println!("  a click is answered in {:.0} ms", seen["large"]["click_ms"].as_f64().unwrap_or(f64::NAN));
    }
    Ok(())
}
