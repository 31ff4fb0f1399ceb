//! What nodes receive from each other and from clients.
//!
//! A protocol pays for ordered links or changes of members only if it uses them: otherwise its messages and requests are encoded without a
//! tag.

use std::fmt::{self, Debug};
use std::marker::PhantomData;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Says at compile time whether a [`Frame`] can be other than plain.
pub(crate) trait Extension {
    const IS_USED: bool;
}

pub(crate) struct Frame<E, A, B> {
    pub(crate) content: Content<A, B>,
    extension: PhantomData<fn() -> E>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Content<A, B> {
    Plain(A),
    Extended(B),
}

impl<E, A, B> Frame<E, A, B> {
    pub(crate) const fn plain(content: A) -> Self {
        Self { content: Content::Plain(content), extension: PhantomData }
    }

    pub(crate) const fn extended(content: B) -> Self {
        Self { content: Content::Extended(content), extension: PhantomData }
    }
}

impl<E, A: Clone, B: Clone> Clone for Frame<E, A, B> {
    fn clone(&self) -> Self {
        Self { content: self.content.clone(), extension: PhantomData }
    }
}

impl<E, A: Debug, B: Debug> Debug for Frame<E, A, B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.content.fmt(f)
    }
}

impl<E: Extension, A: Serialize, B: Serialize> Serialize for Frame<E, A, B> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.content {
            Content::Plain(content) if !E::IS_USED => content.serialize(serializer),
            tagged @ (Content::Plain(_) | Content::Extended(_)) => tagged.serialize(serializer),
        }
    }
}

impl<'de, E: Extension, A: Deserialize<'de>, B: Deserialize<'de>> Deserialize<'de> for Frame<E, A, B> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if E::IS_USED {
            Ok(Self { content: Content::deserialize(deserializer)?, extension: PhantomData })
        } else {
            A::deserialize(deserializer).map(Self::plain)
        }
    }
}
