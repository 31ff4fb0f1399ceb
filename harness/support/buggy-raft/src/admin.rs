//! The commands of an operator. Each can be repeated, and fails unless it has certainly taken effect.

use std::io;

use serde_json::{Value, json};

use crate::client::Client;
use crate::identity;
use crate::message::{MEMBERS, Request};

/// Asks the cluster of `names` to `add` or `remove` the node `name`, whose data is in the working directory.
pub(crate) fn change(f: &str, name: &str, names: &[&str]) -> io::Result<()> {
    let id = identity::stored()?.map_or_else(|| identity::of_founder(name), Ok)?;
    ask(f, json!(id), names).map(drop)
}

/// Prints the names of the committed members.
pub(crate) fn list(names: &[&str]) -> io::Result<()> {
    let members: Vec<usize> = serde_json::from_value(ask("read", Value::Null, names)?)?;
    for id in members {
        println!("{}", identity::name(id));
    }
    Ok(())
}

fn ask(f: &str, value: Value, names: &[&str]) -> io::Result<Value> {
    let request = Request { object: MEMBERS.to_owned(), f: f.to_owned(), key: String::new(), value };
    let answer = Client::new(names).perform(0, &request);
    answer.get("ok").cloned().ok_or_else(|| io::Error::other(answer.to_string()))
}
