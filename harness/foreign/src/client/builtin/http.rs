//! Performs operations with the HTTP requests that a manifest describes.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use contract::Object;
use serde_json::{Value, json};

use super::Servers;
use super::attempt::{Access, Attempt, Failure, Scope, excerpt};
use super::connection::{Connection, Server};
use super::http_connection::{HttpConnection, Request};
use super::operation::{Operation, stored};
use crate::http::Response;
use crate::manifest::{Encoding, HttpOperation, HttpSettings, LOCAL_READ, Matcher, Pattern};

const REDIRECTS_MAX: usize = 5;

const HTTP_PORT: u16 = 80;
const ACCEPTED: u16 = 202;
const UNAUTHORIZED: u16 = 401;

/// The redirects that ask for the same request at another place.
const NOT_PERFORMED: [u16; 3] = [301, 307, 308];

/// The redirects that may also follow a request that was performed.
const MAYBE_PERFORMED: [u16; 2] = [302, 303];

/// The statuses with which a server says that the request is wrong, or not allowed.
const WRONG_REQUEST: [u16; 6] = [400, UNAUTHORIZED, 403, 404, 405, 415];

pub(super) struct Http {
    settings: HttpSettings,
    connection: HttpConnection,
}

impl Http {
    pub(super) fn new(settings: HttpSettings) -> Self {
        Self { settings, connection: HttpConnection::default() }
    }

    pub(super) async fn perform(
        &mut self,
        operation: Operation<'_>,
        attempt: &mut Attempt<'_>,
    ) -> Result<Value, Failure> {
        let servers = &attempt.shared.servers;
        let object = attempt.object();
        let mut server = Server { node: attempt.node, port: self.settings.port.get() };
        let name = match operation {
            Operation::Connect => return self.connection.connect(server, servers).await.map(|_| Value::Null),
            Operation::Custom { name, .. } => name,
            _ if attempt.scope == Scope::Node => LOCAL_READ,
            _ => attempt.invocation.f.name(),
        };
        let template = self.settings.operation(object, name).ok_or(Failure::NotOffered)?;
        let access = if operation == Operation::Read { Access::Reads } else { Access::Writes };
        let mut request = request(&self.settings, template, &placeholders(name, attempt));
        for _ in 0..=REDIRECTS_MAX {
            let ready = self.connection.connect(server, servers).await?;
            attempt.sends(server, access);
            let response = ready.exchange(&request).await?;
            if response.may_be_cut {
                check_alive(server, servers).await?;
            }
            if let Some(result) = declared(template, &response, object) {
                return result.map(|value| without_noise(value, operation, template));
            }
            let status = response.status;
            if NOT_PERFORMED.contains(&status) || status == UNAUTHORIZED {
                attempt.had_no_effect();
            }
            let is_redirect = NOT_PERFORMED.contains(&status) || MAYBE_PERFORMED.contains(&status);
            let may_repeat = !attempt.may_have_effect() && attempt.scope == Scope::Cluster;
            match &response.location {
                Some(location) if is_redirect && may_repeat => {
                    (server, request.path) = redirect(location, server, servers)?;
                }
                _ if WRONG_REQUEST.contains(&status) => {
                    return Err(Failure::Rejected(format!(
                        "{server} answers `{name}` with {}",
                        summary(&response)
                    )));
                }
                _ if status == ACCEPTED => {
                    let reason =
                        "HTTP 202 does not say that the operation was performed; if it was, write ok = 202";
                    return Err(Failure::Unavailable(reason.to_owned()));
                }
                _ => return Err(Failure::Unavailable(summary(&response))),
            }
        }
        Err(Failure::Unavailable(format!("more than {REDIRECTS_MAX} redirects")))
    }

    pub(super) fn disconnect(&mut self) {
        self.connection.disconnect();
    }
}

/// A response without a length is whole only if the server has closed the connection on purpose.
async fn check_alive(server: Server, servers: &Servers) -> Result<(), Failure> {
    let reason = "the server has gone after a response without Content-Length, which may be incomplete";
    Connection::open(server, servers).await.map(drop).map_err(|_| Failure::Unavailable(reason.to_owned()))
}

/// The values of the placeholders for the operation called `name`.
fn placeholders(name: &str, attempt: &Attempt<'_>) -> Value {
    let object = attempt.object();
    let value = &attempt.invocation.value;
    json!({
        "key": if object == Object::Own { "" } else { attempt.key() },
        "value": value, "old": value[0], "new": value[1],
        "object": object.name(), "f": name, "isolation": attempt.shared.config.isolation,
        "id": attempt.number, "process": attempt.invocation.process.0,
        "name": attempt.node, "ip": attempt.shared.servers.addresses.of(attempt.node),
    })
}

fn request(settings: &HttpSettings, template: &HttpOperation, values: &Value) -> Request {
    let mut request = Request {
        method: template.method().to_owned(),
        path: template.path.fill(values, Encoding::Url),
        headers: Vec::new(),
        body: template.body.as_ref().map(|body| body.fill(values, Encoding::Json)),
    };
    for (name, value) in template.headers.iter().chain(&settings.headers) {
        request.add_header(name, value.fill(values, Encoding::Text).replace(char::is_control, " "));
    }
    if let Some((user, password)) = settings.user.as_ref().zip(settings.password.as_ref()) {
        request.add_header(
            "Authorization",
            format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))),
        );
    }
    request
}

/// What the manifest says that `response` means, if it says anything.
fn declared(template: &HttpOperation, response: &Response, object: Object) -> Option<Result<Value, Failure>> {
    let body = String::from_utf8_lossy(&response.body);
    let is =
        |matcher: &Option<Matcher>| matcher.as_ref().is_some_and(|it| it.matches(response.status, &body));
    if is(&template.precondition_failed) {
        Some(Err(Failure::Precondition { saw: None }))
    } else if is(&template.fail) {
        Some(Err(Failure::Aborted(summary(response))))
    } else if is(&template.absent) {
        Some(Ok(Value::Null))
    } else if is(&template.ok)
        || template.ok.is_none() && response.is_success() && response.status != ACCEPTED
    {
        let missing =
            || Failure::Rejected(format!("the result is not in the response {}", summary(response)));
        Some(result(template, &body, object).ok_or_else(missing))
    } else {
        None
    }
}

fn result(template: &HttpOperation, body: &str, object: Object) -> Option<Value> {
    if let Some(pointer) = &template.result {
        return contract::json::parse(body.as_bytes()).ok()?.pointer(pointer).cloned();
    }
    let text = match &template.pattern {
        Some(Pattern(regex)) => regex.captures(body)?.get(1).map_or("", |group| group.as_str()),
        None => body,
    };
    Some(match stored(text.as_bytes()) {
        _ if text.is_empty() => Value::Null,
        value @ (Value::Null | Value::String(_)) => value,
        _ if object == Object::Text => text.into(),
        value => value,
    })
}

/// A body such as `OK` is not a fencing token, unless the manifest says where the result is.
fn without_noise(value: Value, operation: Operation<'_>, template: &HttpOperation) -> Value {
    let is_whole_body = template.result.is_none() && template.pattern.is_none();
    let is_token = value.is_number() || value.is_boolean();
    if matches!(operation, Operation::Acquire { .. }) && is_whole_body && !is_token {
        Value::Null
    } else {
        value
    }
}

/// The server and the path that `location` names in a response of `from`.
fn redirect(location: &str, from: Server, servers: &Servers) -> Result<(Server, String), Failure> {
    let invalid = || Failure::Unavailable(format!("cannot follow the redirect to {:?}", excerpt(location)));
    if !location.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(invalid());
    }
    let Some(rest) = location.strip_prefix("http://").or_else(|| location.strip_prefix("//")) else {
        return if location.starts_with('/') { Ok((from, location.to_owned())) } else { Err(invalid()) };
    };
    let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) => (host, port.parse().map_err(|_| invalid())?),
        None => (authority, HTTP_PORT),
    };
    let path = format!("/{}", path.strip_prefix('/').unwrap_or(path));
    Ok((Server { node: servers.called(host)?, port }, path))
}

fn summary(response: &Response) -> String {
    match excerpt(&String::from_utf8_lossy(&response.body)) {
        body if body.is_empty() => format!("HTTP {}", response.status),
        body => format!("HTTP {}: {body}", response.status),
    }
}
