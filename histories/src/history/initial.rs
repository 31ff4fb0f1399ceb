//! Derives the initial value of registers from their reads.

use serde_json::Value;

use super::{FOREVER, History};
use crate::history::Ending;
use crate::op::Function;
use crate::values::{Datum, Symbol};

impl History {
    /// The value that the registers must have held at first: it was seen before any other operation had called a write. `None` if there is
    /// no such value, if there are several, or if it was written later, because then it may have been read too early.
    #[must_use]
    pub fn observed_initial(&self) -> Option<Value> {
        // The first two calls that may have written each register.
        let mut writes = vec![[FOREVER; 2]; self.objects().len()];
        for (object, id) in self.objects().operations() {
            let operation = self.operation(id);
            let [first, second] = &mut writes[object];
            let is_write = matches!(operation.f, Function::Write | Function::Cas);
            match operation.order.call {
                call if is_write && *first == FOREVER => *first = call,
                call if is_write && *second == FOREVER => *second = call,
                _ => {}
            }
        }
        let mut found: Option<Symbol> = None;
        for (object, id) in self.objects().operations() {
            let operation = self.operation(id);
            let value = match (operation.f, operation.ending, operation.value) {
                (Function::Read, Ending::Ok(Datum::One(value)), _) => value,
                (Function::Cas, Ending::Ok(_), Datum::Many(&[old, _])) => old,
                _ => continue,
            };
            let [first, second] = writes[object];
            let other_write = if first == operation.order.call { second } else { first };
            if operation.order.ret < other_write && found.replace(value).is_some_and(|other| other != value) {
                return None;
            }
        }
        let is_written = |value| {
            self.operations().iter().any(|operation| match (operation.f, operation.value) {
                (Function::Write, Datum::One(new)) | (Function::Cas, Datum::Many(&[_, new])) => new == value,
                _ => false,
            })
        };
        found.filter(|&value| !is_written(value)).map(|value| self.values().get(value))
    }
}
