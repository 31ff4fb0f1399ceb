//! The request of a built-in probe, and the bytes that a node sends for it.
//!
//! Host names are looked up among the nodes, because a resolver could block.

use std::net::{Ipv4Addr, SocketAddr};

use crate::http::media_type;
use crate::template::Template;

const HTTP_PORT: u16 = 80;

/// A request as the manifest gives it, with placeholders.
#[derive(Debug, Clone)]
pub enum Request {
    /// A connection to `HOST:PORT`.
    Tcp { address: String, send: Option<String> },
    /// A GET, or a POST if it has a body.
    Http { url: String, body: Option<String> },
}

/// A request of one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Prepared {
    pub(crate) address: SocketAddr,
    pub(crate) text: String,
}

impl Request {
    /// Its texts with placeholders.
    pub(super) fn texts(&self) -> impl Iterator<Item = &String> {
        let (Self::Tcp { address: target, send: content } | Self::Http { url: target, body: content }) = self;
        [target].into_iter().chain(content)
    }

    /// The request on the node of `template`. The error says what is wrong with its address.
    pub(crate) fn prepare(&self, template: &Template) -> Result<Prepared, String> {
        let fill = |text: &Option<String>| text.as_ref().map(|text| template.fill(text));
        match self {
            Self::Tcp { address, send } => {
                let address = resolve(&template.fill(address), None, template)
                    .map_err(|reason| format!("{address:?} {reason}"))?;
                Ok(Prepared { address, text: fill(send).unwrap_or_default() })
            }
            Self::Http { url, body } => http(&template.fill(url), fill(body).as_deref(), template)
                .map_err(|reason| format!("{url:?} {reason}")),
        }
    }
}

fn http(url: &str, body: Option<&str>, template: &Template) -> Result<Prepared, &'static str> {
    let rest = url.strip_prefix("http://").ok_or("does not begin with http://; for TLS, write a command")?;
    if !rest.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'#') {
        return Err("has a character that must be percent-encoded");
    }
    let (host, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let path = path.strip_prefix('/').unwrap_or(path);
    let method = if body.is_some() { "POST" } else { "GET" };
    let head = format!("{method} /{path} HTTP/1.1\r\nHost: {host}\r\nAccept: */*\r\nConnection: close\r\n");
    let text = match body {
        Some(body) => {
            format!(
                "{head}Content-Type: {}\r\nContent-Length: {}\r\n\r\n{body}",
                media_type(body),
                body.len()
            )
        }
        None => head + "\r\n",
    };
    Ok(Prepared { address: resolve(host, Some(HTTP_PORT), template)?, text })
}

/// The address of `HOST:PORT`.
fn resolve(text: &str, default_port: Option<u16>, template: &Template) -> Result<SocketAddr, &'static str> {
    if let Ok(address) = text.parse() {
        return Ok(address);
    }
    let (host, port) = match text.rsplit_once(':') {
        Some((host, port)) => (host, port.parse().ok()),
        None => (text, default_port),
    };
    let port = port.ok_or("has no valid port: write a host and a port, such as {ip}:7000")?;
    let ip = match host {
        "localhost" => Some(Ipv4Addr::LOCALHOST.into()),
        host => host.parse().ok().or_else(|| template.ip_of(host)),
    };
    let ip = ip.ok_or("has an unknown host: write {ip}, localhost, an IP address or the name of a node")?;
    Ok(SocketAddr::new(ip, port))
}

#[cfg(test)]
mod tests {
    use crate::Manifest;
    use crate::template::Template;

    fn check(ready: &str, address: &str, text: &str) {
        let manifest =
            Manifest::parse("x.toml", &format!("run = 'a'\nclient = 'b'\nready = {ready}")).unwrap();
        let request = manifest.services[0].ready.as_ref().and_then(|ready| ready.probe.request()).unwrap();
        let prepared = request.prepare(&Template::example(&manifest)).unwrap();
        assert_eq!((&*prepared.address.to_string(), &*prepared.text), (address, text));
    }

    #[test]
    fn a_request_has_the_address_and_the_names_of_its_node() {
        check("{ tcp = '[::1]:80' }", "[::1]:80", "");
        check("{ tcp = 'localhost:700{number}', send = 'hi {name}' }", "127.0.0.1:7001", "hi n1");
        let headers = "Accept: */*\r\nConnection: close\r\n";
        check(
            "{ http = 'http://n2?a=b' }",
            "10.0.0.2:80",
            &format!("GET /?a=b HTTP/1.1\r\nHost: n2\r\n{headers}\r\n"),
        );
        check(
            "{ http = 'http://{ip}:1/a/b', body = '{}' }",
            "10.0.0.1:1",
            &format!(
                "POST /a/b HTTP/1.1\r\nHost: 10.0.0.1:1\r\n{headers}Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{{}}"
            ),
        );
    }
}
