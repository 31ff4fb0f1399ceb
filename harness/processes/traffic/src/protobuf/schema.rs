//! The names in `.proto` files. Imports are not followed: a field whose type is in no given file keeps its numbers.

use std::collections::{BTreeMap, BTreeSet};

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto};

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
        let files: Vec<FileDescriptorProto> = files.into_iter().map(parse_file).collect::<Result<_, _>>()?;
        let mut schema = Self::default();
        let mut descriptors = BTreeMap::new();
        for file in &files {
            schema.add_types(&package_of(file), &file.message_type, &file.enum_type, &mut descriptors);
        }
        let names = BTreeSet::from_iter(descriptors.keys().chain(schema.enums.keys()).cloned());
        for (name, descriptor) in descriptors {
            let fields = descriptor.field.iter().map(|field| schema.declared(field, &name, &names)).collect();
            schema.messages.insert(name, MessageType { name: descriptor.name().to_owned(), fields });
        }
        for file in &files {
            let package = package_of(file);
            for service in &file.service {
                let service_name = format!("{package}.{}", service.name());
                for method in &service.method {
                    let request = resolve(method.input_type(), &package, &names);
                    let response = resolve(method.output_type(), &package, &names);
                    let path = format!("/{}/{}", &service_name[1..], method.name());
                    schema.methods.insert(path, Method { request, response });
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

    /// Adds the `enums` of a `scope`, and collects its `messages` in `descriptors`, each with the types within it.
    fn add_types<'a>(
        &mut self,
        scope: &str,
        messages: &'a [DescriptorProto],
        enums: &[EnumDescriptorProto],
        descriptors: &mut BTreeMap<String, &'a DescriptorProto>,
    ) {
        for descriptor in enums {
            let variants = descriptor
                .value
                .iter()
                .map(|it| (i64::from(it.number()).cast_unsigned(), it.name().to_owned()));
            self.enums.insert(format!("{scope}.{}", descriptor.name()), variants.collect());
        }
        for descriptor in messages {
            let name = format!("{scope}.{}", descriptor.name());
            self.add_types(&name, &descriptor.nested_type, &descriptor.enum_type, descriptors);
            descriptors.insert(name, descriptor);
        }
    }

    fn declared(
        &self,
        field: &FieldDescriptorProto,
        scope: &str,
        names: &BTreeSet<String>,
    ) -> (u64, DeclaredField) {
        let field_type = match field.type_name.as_deref().map(|name| resolve(name, scope, names)) {
            None => built_in(field.r#type()),
            Some(Some(name)) if self.enums.contains_key(&name) => FieldType::Enum(name),
            Some(Some(name)) => FieldType::Message(name),
            Some(None) => FieldType::Unknown,
        };
        let is_repeated = field.label() == Label::Repeated;
        (
            field.number().unsigned_abs().into(),
            DeclaredField { name: field.name().to_owned(), field_type, is_repeated },
        )
    }
}

fn parse_file((name, text): (&str, &str)) -> Result<FileDescriptorProto, SchemaError> {
    let text = text.trim_start_matches('\u{feff}');
    protox_parse::parse(name, text).map_err(|error| {
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or(text);
        SchemaError {
            file: name.to_owned(),
            line: 1 + before.matches('\n').count(),
            message: error.to_string(),
        }
    })
}

/// Empty, or with a leading dot.
fn package_of(file: &FileDescriptorProto) -> String {
    file.package.as_ref().map_or_else(String::new, |package| format!(".{package}"))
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

const fn built_in(field_type: Type) -> FieldType {
    FieldType::Scalar(match field_type {
        Type::Bool => Scalar::Bool,
        Type::Uint32 | Type::Uint64 => Scalar::Unsigned,
        Type::Int32 | Type::Int64 => Scalar::Signed,
        Type::Sint32 | Type::Sint64 => Scalar::ZigZag,
        Type::Fixed32 | Type::Fixed64 => Scalar::Fixed,
        Type::Sfixed32 | Type::Sfixed64 => Scalar::SignedFixed,
        Type::Float | Type::Double => Scalar::Float,
        Type::String | Type::Bytes => return FieldType::Bytes,
        Type::Group | Type::Message | Type::Enum => return FieldType::Unknown,
    })
}
