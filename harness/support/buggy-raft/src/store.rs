//! The state machine: registers and lists.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::message::{MEMBERS, Request};

#[derive(Debug, Default)]
pub(crate) struct Store {
    registers: BTreeMap<String, Value>,
    lists: BTreeMap<String, Vec<Value>>,
}

impl Store {
    /// Returns the answer for tribunal.
    pub(crate) fn apply(&mut self, Request { object, f, key, value }: &Request) -> Value {
        if object == MEMBERS {
            return json!({"ok": null});
        }
        if object == "list" {
            let list = self.lists.entry(key.clone()).or_default();
            if f == "read" {
                return json!({"ok": list});
            }
            list.push(value.clone());
            return json!({"ok": null});
        }
        let register = self.registers.entry(key.clone()).or_default();
        match f.as_str() {
            "read" => return json!({"ok": register}),
            "write" => *register = value.clone(),
            "cas" if *register == value[0] => *register = value[1].clone(),
            "cas" => return json!({"fail": "precondition-failed", "saw": register}),
            _ => return json!({"fail": "not-offered"}),
        }
        json!({"ok": null})
    }
}
