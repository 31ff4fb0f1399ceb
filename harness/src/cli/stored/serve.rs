//! `tribunal serve`: the runs of a store in the browser.
//!
//! It listens on loopback only, never writes, and serves nothing outside the store. Other users of the machine can reach
//! its port, so it asks who is [visiting](visitor).
#![expect(clippy::disallowed_methods, reason = "whether a run is going on is told by the machine's clock")]

mod visitor;

use std::cell::RefCell;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use clap::Args;
use httparse::{EMPTY_HEADER, Request, Status};
use nemesis_policy::safe_open;
use percent_encoding::percent_decode_str;
use record::text::quoting;
use report::index::{Listing, PAGE, is_recent};
use report::{Index, Run, terminal};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use self::visitor::Visitor;
use crate::cli::CliError;
use crate::cli::output::next_steps;

/// The rest of a longer file is not sent.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// A longer request is refused.
const REQUEST_BYTES_MAX: usize = 16 << 10;

const HEADERS_MAX: usize = 100;

/// A connection without a request is closed after this time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Which store, and where.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal serve --store store --listen 127.0.0.1:8080")]
pub struct ServeArgs {
    /// Where runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    /// The address to listen on; it must be a loopback address
    #[arg(long, default_value = "127.0.0.1:8080")]
    listen: SocketAddr,
}

/// The end of the page of a run that is in progress. It is loaded again after a pause that is long compared with the time to load and draw
/// it. What the reader chose is in the URL, so it stays.
const LIVE: &str = "<script>
window.addEventListener(\"load\", () => setTimeout(() => window.location.reload(), Math.max(3000, 4 * performance.now())));
</script>
";

struct Response {
    status: &'static str,
    kind: &'static str,
    /// The ETag, by which a browser tells whether it already has this body.
    version: Option<String>,
    body: Vec<u8>,
}

impl ServeArgs {
    /// Serves until it is interrupted.
    pub fn execute(self) -> Result<u8, CliError> {
        if !self.listen.ip().is_loopback() {
            let sentence =
                format!("--listen {}: only loopback addresses, such as 127.0.0.1:8080", self.listen);
            return Err(CliError::arguments(sentence));
        }
        let missing = |error| CliError::arguments(format!("--store {}: {error}", self.store.display()));
        let store = self.store.canonicalize().map_err(missing)?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        tokio::task::LocalSet::new().block_on(&runtime, serve(store, self.listen))?;
        Ok(0)
    }
}

async fn serve(store: PathBuf, listen: SocketAddr) -> Result<(), CliError> {
    let failed = |error| CliError::arguments(format!("failed to listen on {listen}: {error}"));
    let listener = TcpListener::bind(listen).await.map_err(failed)?;
    let mut index = Index::of(&store);
    // Read before anybody asks, so that the first page is as quick as any other.
    let count = index.read(SystemTime::now())?.runs;
    let index = Rc::new(RefCell::new(index));
    terminal::print(&format!(
        "{count} runs of {}: http://{}/\n",
        quoting::path(&store),
        listener.local_addr()?
    ))?;
    loop {
        let (stream, _) = listener.accept().await?;
        let store = store.clone();
        let index = Rc::clone(&index);
        tokio::task::spawn_local(async move {
            // The browser may have closed the connection.
            let _ = tokio::time::timeout(REQUEST_TIMEOUT, respond(stream, &store, &index)).await;
        });
    }
}

async fn respond(mut stream: TcpStream, store: &Path, index: &RefCell<Index>) -> io::Result<()> {
    let visitor = Visitor::of(stream.peer_addr()?, stream.local_addr()?);
    let mut received = Vec::new();
    let Response { status, kind, version, body } = loop {
        if REQUEST_BYTES_MAX < received.len() || stream.read_buf(&mut received).await? == 0 {
            return Ok(());
        }
        if let Some(response) = answer(&received, visitor, store, index) {
            break response;
        }
    };
    let version = version.map_or_else(String::new, |version| format!("ETag: \"{version}\"\r\n"));
    let head = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\nCache-Control: no-store\r\n{version}\
         X-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes()).await?;
    stream.write_all(&body).await?;
    stream.shutdown().await
}

/// `None` until the head of the request is complete.
fn answer(received: &[u8], visitor: Visitor, store: &Path, index: &RefCell<Index>) -> Option<Response> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut request = Request::new(&mut headers);
    match request.parse(received) {
        Ok(Status::Complete(_)) => Some(route(&request, visitor, store, index)),
        Ok(Status::Partial) => None,
        Err(error) => Some(refused("400 Bad Request", &error.to_string())),
    }
}

fn route(request: &Request<'_, '_>, visitor: Visitor, store: &Path, index: &RefCell<Index>) -> Response {
    // Refuses other host names, so that no other site can read the runs through the user's browser.
    if !header(request, "host").is_some_and(is_local) {
        return refused("403 Forbidden", "this server answers to localhost only");
    }
    if !visitor.may_read(store, store) {
        return refused("403 Forbidden", "these runs are shown only to the user who serves them");
    }
    let (Some("GET"), Some(path)) = (request.method, request.path) else {
        return refused("405 Method Not Allowed", "this server only answers GET");
    };
    let path = path.split(['?', '#']).next().unwrap_or_default();
    let found = match path {
        "/" => Ok(Response::ok("text/html; charset=utf-8", PAGE.into())),
        "/runs.json" => runs(index, header(request, "if-none-match")),
        path => match path.strip_prefix("/run/") {
            Some(file) => within(store, &percent_decode_str(file).decode_utf8_lossy())
                .and_then(|path| file_or_page(&path, visitor, store)),
            None => Err(io::ErrorKind::NotFound.into()),
        },
    };
    found.unwrap_or_else(|error| refused("404 Not Found", &error.to_string()))
}

fn header<'a>(request: &Request<'_, 'a>, name: &str) -> Option<&'a str> {
    str::from_utf8(request.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?.value).ok()
}

fn is_local(host: &str) -> bool {
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    ["localhost", "[::1]"].contains(&name)
        || name.parse::<Ipv4Addr>().is_ok_and(|address| address.is_loopback())
}

impl Response {
    const fn ok(kind: &'static str, body: Vec<u8>) -> Self {
        Self { status: "200 OK", kind, version: None, body }
    }
}

fn refused(status: &'static str, why: &str) -> Response {
    let body = format!("{why}\n").into_bytes();
    Response { status, kind: "text/plain; charset=utf-8", version: None, body }
}

/// All runs, unless the browser `has` them already.
fn runs(index: &RefCell<Index>, has: Option<&str>) -> io::Result<Response> {
    let mut index = index.borrow_mut();
    let Listing { version, text, runs: _ } = index.read(SystemTime::now())?;
    if has.is_some_and(|has| has.trim_matches('"') == version) {
        return Ok(Response { status: "304 Not Modified", ..Response::ok("application/json", Vec::new()) });
    }
    let version = Some(version.clone());
    Ok(Response { version, ..Response::ok("application/json", text.clone()) })
}

/// The file `name` of the store. A path that leads out of the store is not found.
fn within(store: &Path, name: &str) -> io::Result<PathBuf> {
    let relative = Path::new(name);
    let is_plain = relative.components().all(|part| matches!(part, Component::Normal(_)));
    let path = store.join(relative).canonicalize()?;
    if is_plain && path.starts_with(store) { Ok(path) } else { Err(io::ErrorKind::NotFound.into()) }
}

/// A file as it is. For a directory the page of its run, which is written again on each request while the run is in progress.
fn file_or_page(path: &Path, visitor: Visitor, store: &Path) -> io::Result<Response> {
    if !visitor.may_read(path, store) {
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, "this file is private"));
    }
    if path.is_dir() {
        let page = path.join("report.html");
        if page.is_file() {
            return file_or_page(&page, visitor, store);
        }
        let (run, end) = match Run::read(path)? {
            run if is_recent(&path.join("journal.jsonl"), SystemTime::now()) => (run.in_progress(), LIVE),
            run => (run, ""),
        };
        let again = next_steps::replay(path);
        let mut page = report::page(&run, &run.story(), &again);
        page.insert_str(page.rfind("</body>").unwrap_or(page.len()), end);
        return Ok(Response::ok("text/html; charset=utf-8", page.into_bytes()));
    }
    let kind = match path.extension().and_then(|ending| ending.to_str()) {
        Some("html") => "text/html; charset=utf-8",
        Some("json") => "application/json",
        _ => "text/plain; charset=utf-8",
    };
    Ok(Response::ok(kind, safe_open::read_begin(path, FILE_BYTES_MAX)?))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn get(store: &Path, path: &str, host: &str) -> Response {
        let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n");
        answer(request.as_bytes(), Visitor::Owner, store, &RefCell::new(Index::of(store))).unwrap()
    }

    #[test]
    fn runs_are_served_and_nothing_outside_the_store() {
        let directory = tempfile::tempdir().unwrap();
        let outside = directory.path().canonicalize().unwrap();
        let store = outside.join("store");
        let run = store.join("vr-append/20260101T000000.000Z-7");
        fs::create_dir_all(&run).unwrap();
        fs::write(outside.join("secret"), "secret").unwrap();
        fs::write(run.join("results.json"), r#"{"system":"vr","verdict":"valid","seed":7}"#).unwrap();
        let runs = get(&store, "/runs.json", "127.0.0.1:8080");
        assert!(
            String::from_utf8(runs.body).unwrap().contains(r#""folder":"vr-append/20260101T000000.000Z-7""#)
        );
        let results = get(&store, "/run/vr-append/20260101T000000.000Z-7/results.json", "localhost:8080");
        assert_eq!(results.status, "200 OK");
        std::os::unix::fs::symlink(outside.join("secret"), store.join("link")).unwrap();
        for path in ["/run/../secret", "/run/%2e%2e/secret", "/run//etc/passwd", "/run/link", "/secret"] {
            assert_eq!(get(&store, path, "localhost").status, "404 Not Found", "{path}");
        }
        assert_eq!(get(&store, "/", "evil.example").status, "403 Forbidden");
        assert_eq!(get(&store, "/a b", "localhost").status, "400 Bad Request");
        assert!(
            answer(
                b"GET / HTTP/1.1\r\nHost: local",
                Visitor::Owner,
                &store,
                &RefCell::new(Index::of(&store))
            )
            .is_none()
        );
    }
}
