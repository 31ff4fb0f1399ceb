//! Writes the store's responses as the text that a client program, or a program for Maelstrom, would print.

use serde_json::Value;

use super::misbehavior::Misbehavior;
use super::store::{Kind, Request, Response};

/// Added to the numbers that a system chooses itself, in [`Spelling::Wide`].
const WIDE: i128 = 1 << 120;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Client,
    Maelstrom,
}

/// Harmless differences between correct systems.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Spelling {
    Plain,
    /// `1.0` for `1`.
    Floats,
    /// `"1"` for `1`.
    Strings,
    /// `"1.00"` for `1`.
    DecimalStrings,
    /// Ids, fencing tokens and balances are integers of 128 bits.
    Wide,
    /// The fields of every object are in reverse order.
    Reordered,
}

impl Spelling {
    pub(super) const ALL: [Self; 6] =
        [Self::Plain, Self::Floats, Self::Strings, Self::DecimalStrings, Self::Wide, Self::Reordered];

    fn write(self, value: &Value) -> String {
        match (self, value) {
            (Self::Floats, Value::Number(number)) => format!("{number}.0"),
            (Self::Strings, Value::Number(number)) => format!("\"{number}\""),
            (Self::DecimalStrings, Value::Number(number)) => format!("\"{number}.00\""),
            (Self::Wide, Value::Number(number)) => (WIDE + number.as_i128().unwrap_or(0)).to_string(),
            (_, Value::Array(items)) => {
                let items: Vec<String> = items.iter().map(|item| self.write(item)).collect();
                format!("[{}]", items.join(","))
            }
            (_, Value::Object(fields)) => {
                self.object(fields.iter().map(|(name, field)| (name.as_str(), self.write(field))).collect())
            }
            _ => value.to_string(),
        }
    }

    fn object(self, mut fields: Vec<(&str, String)>) -> String {
        if self == Self::Reordered {
            fields.reverse();
        }
        let fields: Vec<String> = fields.iter().map(|(name, text)| format!("\"{name}\":{text}")).collect();
        format!("{{{}}}", fields.join(","))
    }

    /// Numbers that clients have sent cannot become wider.
    fn of_result(self, request: &Request) -> Self {
        let system_chooses = matches!(request.service.as_str(), "unique-ids" | "lock" | "bank");
        if self == Self::Wide && !system_chooses { Self::Plain } else { self }
    }
}

impl Protocol {
    /// The line that answers `request`. Only the misbehaviors that concern the format of a reply apply here.
    pub(super) fn reply(
        self,
        request: &Request,
        response: &Response,
        misbehavior: Option<Misbehavior>,
        spelling: Spelling,
    ) -> String {
        let spelling = spelling.of_result(request);
        let quoted = |text: &str| format!("\"{text}\"");
        let field = |name| if misbehavior == Some(Misbehavior::WrongField) { "banana" } else { name };
        let error =
            |code: u64| vec![("type", quoted("error")), ("code", code.to_string()), ("text", quoted("no"))];
        spelling.object(match (self, response) {
            (Self::Client, Response::Done(result)) => {
                vec![(field("ok"), spelling.write(result)), ("id", "1".to_owned())]
            }
            (Self::Client, Response::Mismatch) => vec![("fail", quoted("precondition-failed"))],
            (Self::Client, Response::Refused) => vec![("fail", quoted("no"))],
            (Self::Maelstrom, Response::Mismatch) => error(22),
            (Self::Maelstrom, Response::Refused) => error(11),
            (Self::Maelstrom, Response::Done(Value::Null))
                if request.operation == "read" && misbehavior.is_none() =>
            {
                error(20)
            }
            (Self::Maelstrom, Response::Done(result)) => {
                let kind = if misbehavior == Some(Misbehavior::WrongMessage) {
                    "banana"
                } else {
                    &request.operation
                };
                let mut fields =
                    vec![("type", quoted(&format!("{kind}_ok"))), ("in_reply_to", "1".to_owned())];
                if Kind::of(&request.operation).has_result {
                    fields.push((field(maelstrom_field(request)), spelling.write(result)));
                }
                fields
            }
        })
    }
}

fn maelstrom_field(Request { service, operation, .. }: &Request) -> &'static str {
    match (service.as_str(), operation.as_str()) {
        ("broadcast", _) => "messages",
        (_, "echo") => "echo",
        (_, "generate") => "id",
        (_, "send") => "offset",
        (_, "poll") => "msgs",
        (_, "list_committed_offsets") => "offsets",
        (_, "txn") => "txn",
        _ => "value",
    }
}
