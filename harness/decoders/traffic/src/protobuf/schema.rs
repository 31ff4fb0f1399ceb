//! The names in `.proto` files. Imports are not followed: a field whose type is in no given file keeps its numbers.

use std::collections::{BTreeMap, BTreeSet};

use proto_parser::{Element, FieldCommon, Parser, Service};

use crate::protocols::Side;

/// Types are known by their full names, such as `.raftpb.Entry`.
#[derive(Debug, Clone, Default)]
pub struct Schema {
    messages: BTreeMap<String, MessageType>,
    enums: BTreeMap<String, BTreeMap<u64, String>>,
    /// By the path of gRPC, such as `/etcdserverpb.KV/Put`.
    methods: BTreeMap<String, Method>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}:{line}: {message}")]
pub struct SchemaError {
    file: String,
    line: usize,
    message: String,
}

#[derive(Debug, Clone)]
pub(crate) struct MessageType {
    /// Without its package.
    pub(crate) name: String,
    pub(crate) fields: BTreeMap<u64, DeclaredField>,
}

#[derive(Debug, Clone)]
pub(crate) struct DeclaredField {
    pub(crate) name: String,
    pub(crate) field_type: FieldType,
    pub(crate) is_repeated: bool,
}

#[derive(Debug, Clone)]
pub(crate) enum FieldType {
    Scalar(Scalar),
    /// Also a string.
    Bytes,
    Message(String),
    Enum(String),
    Unknown,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Scalar {
    Bool,
    Unsigned,
    Signed,
    ZigZag,
    Fixed,
    SignedFixed,
    Float,
}

#[derive(Debug, Clone)]
struct Method {
    request: Option<String>,
    response: Option<String>,
}

impl Schema {
    /// `files` has the name and the text of each.
    pub fn parse<'a>(files: impl IntoIterator<Item = (&'a str, &'a str)>) -> Result<Self, SchemaError> {
        let files: Vec<Vec<Element>> = files.into_iter().map(parse_file).collect::<Result<_, _>>()?;
        let mut schema = Self::default();
        let mut messages = BTreeMap::new();
        for file in &files {
            schema.add_types(&package_of(file), file, &mut messages);
        }
        let names = BTreeSet::from_iter(messages.keys().chain(schema.enums.keys()).cloned());
        for (name, elements) in messages {
            let fields = schema.add_fields(&name, elements, &names);
            schema.add_message(name, fields);
        }
        for file in &files {
            let package = package_of(file);
            for element in file {
                if let Element::Service(service) = element {
                    schema.add_methods(&package, service, &names);
                }
            }
        }
        Ok(schema)
    }

    pub(crate) fn message_types(&self) -> impl Iterator<Item = &MessageType> {
        self.messages.values()
    }

    pub(crate) fn message_type(&self, name: &str) -> Option<&MessageType> {
        self.messages.get(name)
    }

    pub(crate) fn variant(&self, enum_name: &str, number: u64) -> Option<&str> {
        self.enums.get(enum_name)?.get(&number).map(String::as_str)
    }

    pub(crate) fn type_of_call(&self, path: &str, side: Side) -> Option<&MessageType> {
        let Method { request, response } = self.methods.get(path)?;
        self.message_type(if side == Side::Client { request } else { response }.as_ref()?)
    }

    /// Adds the enums among the `elements` of a `scope`, and collects the `messages`, each with the types within it.
    fn add_types<'a>(
        &mut self,
        scope: &str,
        elements: &'a [Element],
        messages: &mut BTreeMap<String, &'a [Element]>,
    ) {
        for element in elements {
            match element {
                Element::Enum(declared) => {
                    let variants = declared.elements.iter().filter_map(variant_of).collect();
                    self.enums.insert(format!("{scope}.{}", declared.name), variants);
                }
                Element::Message(message) if !message.is_extend => {
                    let name = format!("{scope}.{}", message.name);
                    self.add_types(&name, &message.elements, messages);
                    messages.insert(name, &message.elements);
                }
                _ => {}
            }
        }
    }

    /// The fields among the `elements` of `message`. A map is a list of entries, whose type is added.
    fn add_fields(
        &mut self,
        message: &str,
        elements: &[Element],
        names: &BTreeSet<String>,
    ) -> BTreeMap<u64, DeclaredField> {
        let mut fields = BTreeMap::new();
        for element in elements {
            let (FieldCommon { name, sequence, .. }, field_type, is_repeated) = match element {
                Element::NormalField(it) => {
                    (&it.field, self.field_type(&it.field.type_name, message, names), it.repeated)
                }
                Element::OneofField(it) => {
                    (&it.field, self.field_type(&it.field.type_name, message, names), false)
                }
                Element::MapField(map) => {
                    let key = single("key", self.field_type(&map.key_type, message, names));
                    let value = single("value", self.field_type(&map.field.type_name, message, names));
                    let entry = format!("{message}.{}Entry", map.field.name);
                    self.add_message(entry.clone(), BTreeMap::from([(1, key), (2, value)]));
                    (&map.field, FieldType::Message(entry), true)
                }
                Element::Oneof(oneof) => {
                    fields.extend(self.add_fields(message, &oneof.elements, names));
                    continue;
                }
                _ => continue,
            };
            fields.insert(
                sequence.unsigned_abs(),
                DeclaredField { name: name.clone(), field_type, is_repeated },
            );
        }
        fields
    }

    fn add_message(&mut self, full_name: String, fields: BTreeMap<u64, DeclaredField>) {
        let name = full_name.rsplit('.').next().unwrap_or_default().to_owned();
        self.messages.insert(full_name, MessageType { name, fields });
    }

    fn add_methods(&mut self, package: &str, service: &Service, names: &BTreeSet<String>) {
        let service_name = format!("{package}.{}", service.name);
        for element in &service.elements {
            if let Element::Rpc(method) = element {
                let request = resolve(&method.request_type, package, names);
                let response = resolve(&method.returns_type, package, names);
                let path = format!("/{}/{}", &service_name[1..], method.name);
                self.methods.insert(path, Method { request, response });
            }
        }
    }

    fn field_type(&self, type_name: &str, scope: &str, names: &BTreeSet<String>) -> FieldType {
        built_in(type_name).unwrap_or_else(|| match resolve(type_name, scope, names) {
            Some(name) if self.enums.contains_key(&name) => FieldType::Enum(name),
            Some(name) => FieldType::Message(name),
            None => FieldType::Unknown,
        })
    }
}

fn parse_file((name, text): (&str, &str)) -> Result<Vec<Element>, SchemaError> {
    match Parser::new(text.trim_start_matches('\u{feff}')).parse() {
        Ok(file) => Ok(file.elements),
        Err(error) => {
            Err(SchemaError { file: name.to_owned(), line: error.position.line, message: error.message })
        }
    }
}

/// Empty, or with a leading dot.
fn package_of(file: &[Element]) -> String {
    let package = file.iter().find_map(|element| match element {
        Element::Package(package) => Some(format!(".{}", package.name)),
        _ => None,
    });
    package.unwrap_or_default()
}

fn variant_of(element: &Element) -> Option<(u64, String)> {
    match element {
        Element::EnumField(variant) => Some((variant.integer.cast_unsigned(), variant.name.clone())),
        _ => None,
    }
}

fn single(name: &str, field_type: FieldType) -> DeclaredField {
    DeclaredField { name: name.to_owned(), field_type, is_repeated: false }
}

/// The full name of a type that is named within `scope`. The innermost scope that has it counts.
fn resolve(name: &str, mut scope: &str, names: &BTreeSet<String>) -> Option<String> {
    if name.starts_with('.') {
        return names.get(name).cloned();
    }
    loop {
        if let Some(found) = names.get(&format!("{scope}.{name}")) {
            return Some(found.clone());
        }
        scope = &scope[..scope.rfind('.')?];
    }
}

fn built_in(type_name: &str) -> Option<FieldType> {
    Some(FieldType::Scalar(match type_name {
        "bool" => Scalar::Bool,
        "uint32" | "uint64" => Scalar::Unsigned,
        "int32" | "int64" => Scalar::Signed,
        "sint32" | "sint64" => Scalar::ZigZag,
        "fixed32" | "fixed64" => Scalar::Fixed,
        "sfixed32" | "sfixed64" => Scalar::SignedFixed,
        "float" | "double" => Scalar::Float,
        "string" | "bytes" => return Some(FieldType::Bytes),
        _ => return None,
    }))
}
