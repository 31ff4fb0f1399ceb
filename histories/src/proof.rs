//! The certificate of a valid history, whichever checker decided it, and its verification without that checker.

use std::io::{self, BufRead, Cursor, Read, Write};

use serde::Deserialize;
use serde_json::{Value, json};

use crate::checker::Limits;
use crate::checker::certificate::Certificate;
use crate::format::certificate::{self, Certified};
use crate::format::unreadable;
use crate::history::{Defect, History, HistoryError};
use crate::judge::Evidence;
use crate::model::{Mismatch, ModelName};
use crate::promise::Initial;
use crate::recording::{Content, Recording};
use crate::transactions::budget::Budget;
use crate::transactions::initial_values::InitialValues;
use crate::transactions::sources::{Choices, Sources};
use crate::transactions::verify::verify_within;
use crate::transactions::{self, Level, Start};
use crate::values::one_line;

/// What shows that a history is valid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proof(Form);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Form {
    /// An order of the operations of each object.
    Orders(Certified),
    Commits {
        certificate: transactions::Certificate,
        /// `None` if values that were never written may have been there.
        initial: Option<Initial>,
        /// The writes that reads saw, where values repeat.
        sources: Choices,
    },
}

/// What a certificate claims.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Claim {
    /// This many operations on this many objects are linearizable.
    Linearizable { model: ModelName, operations: u64, objects: usize },
    /// The transactions keep this level.
    Isolation(Level),
}

/// Why a certificate does not hold.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    #[error(transparent)]
    Orders(#[from] crate::verify::VerifyError),
    #[error(transparent)]
    Commits(#[from] transactions::VerifyError),
    #[error(transparent)]
    Mismatch(#[from] Mismatch),
    #[error("it is the certificate of another kind of history")]
    OtherKind,
    #[error("it does not say which write each read of a repeated value saw")]
    Sources,
}

/// What the file of a certificate of transactions has beside the commits.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Extras {
    initial: Option<Initial>,
    sources: Vec<u32>,
}

/// Checks that `proof` shows what it [claims](Proof::claim) about `recording`.
///
/// # Errors
/// The first contradiction.
pub fn verify(recording: &Recording, proof: &Proof, limits: &Limits<'_>) -> Result<(), VerifyError> {
    match (&proof.0, &recording.content) {
        (Form::Orders(certified), Content::Operations(history)) => {
            let history = as_certified(history, certified);
            let history =
                history.starting_as(certified.initial.clone()).starting_with(certified.starts.clone());
            Ok(crate::verify::verify(&history, certified.model, &certified.certificates)?)
        }
        (Form::Commits { certificate, initial, sources }, content) => {
            let recorded = match content {
                Content::Operations(history) => transactions::History::of(history)?,
                Content::Sessions(sessions) => transactions::History::clone(sessions),
                Content::Etcd(_) => return Err(VerifyError::OtherKind),
            };
            let starts_empty = recording.header.as_ref().is_some_and(crate::journal::Header::starts_empty);
            let initial = initial.clone().or_else(|| starts_empty.then(Initial::default));
            let (starts, start) = match &initial {
                Some(initial) => (InitialValues::stated(&recorded, initial), Start::Empty),
                None => (InitialValues::like_others(&recorded), Start::Unknown),
            };
            let recorded = recorded.starting(start);
            let chosen =
                Sources::of(&recorded, &starts).map(|all| all.chosen(sources).ok_or(VerifyError::Sources));
            let chosen = chosen.transpose()?;
            Ok(verify_within(chosen.as_ref().unwrap_or(&recorded), certificate, &Budget::of(limits))?)
        }
        (Form::Orders(..), Content::Sessions(_) | Content::Etcd(_)) => Err(VerifyError::OtherKind),
    }
}

/// `history` in the form that the model of `certified` was checked in.
fn as_certified(history: &History, certified: &Certified) -> History {
    match (certified.model, &certified.certificates[..]) {
        (ModelName::MultiRegister, [Certificate { key: None, .. }]) => history.as_transactions(),
        (ModelName::MultiRegister, _) => history.as_independent_transactions(),
        (ModelName::Set, _) if history.reads_lists_of_writes() => history.with_writes_as_adds(),
        _ => history.clone(),
    }
}

impl Proof {
    pub(crate) fn of_orders(model: ModelName, history: &History, certificates: Vec<Certificate>) -> Self {
        Self(Form::Orders(Certified::of(model, history, certificates)))
    }

    pub(crate) const fn of_commits(
        certificate: transactions::Certificate,
        initial: Option<Initial>,
        sources: Choices,
    ) -> Self {
        Self(Form::Commits { certificate, initial, sources })
    }

    /// What it claims.
    #[must_use]
    pub const fn claim(&self) -> Claim {
        match &self.0 {
            Form::Orders(Certified { model, operations, certificates, .. }) => {
                Claim::Linearizable { model: *model, operations: *operations, objects: certificates.len() }
            }
            Form::Commits { certificate, .. } => Claim::Isolation(certificate.level),
        }
    }

    /// Whether it states that some object did not start empty.
    #[must_use]
    pub fn states_initial_values(&self) -> bool {
        match &self.0 {
            Form::Orders(certified) => {
                !(certified.initial.is_null() && certified.starts.values().all(Value::is_null))
            }
            Form::Commits { initial, .. } => initial.as_ref().is_some_and(|initial| !initial.is_empty()),
        }
    }

    /// The same as [`verify`], with the history in the form that the judge has prepared.
    pub(crate) fn check_against(&self, evidence: &Evidence, limits: &Limits<'_>) -> Result<(), VerifyError> {
        match (&self.0, evidence) {
            (Form::Orders(certified), Evidence::Operations(history)) => {
                Ok(crate::verify::verify(history, certified.model, &certified.certificates)?)
            }
            (Form::Commits { certificate, .. }, Evidence::Transactions(cycles)) => {
                Ok(verify_within(&cycles.history, certificate, &Budget::of(limits))?)
            }
            _ => Err(VerifyError::OtherKind),
        }
    }

    /// Writes it as JSON lines.
    ///
    /// # Errors
    /// If writing fails.
    pub fn write(&self, mut out: impl Write) -> io::Result<()> {
        let (certificate, initial, Choices(sources)) = match &self.0 {
            Form::Orders(certified) => {
                return certificate::write(out, certified);
            }
            Form::Commits { certificate, initial, sources } => (certificate, initial, sources),
        };
        certificate.write(&mut out)?;
        if self.states_initial_values() || !sources.is_empty() {
            writeln!(out, "{}", json!({"initial": initial, "sources": sources}))?;
        }
        out.flush()
    }

    /// Reads what [`Self::write`] wrote; `name` is used in errors.
    ///
    /// # Errors
    /// If it is something else, or of a newer version.
    pub fn read(mut input: impl BufRead, name: &str) -> Result<Self, HistoryError> {
        let mut head = Vec::new();
        input.read_until(b'\n', &mut head).map_err(|error| unreadable(name, &error))?;
        if !transactions::Certificate::begins(&String::from_utf8_lossy(&head)) {
            let certified = certificate::read(Cursor::new(head).chain(input), name)?;
            return Ok(Self(Form::Orders(certified)));
        }
        let refused = |problem: String| HistoryError {
            file: name.to_owned(),
            line: None,
            defect: Defect::Syntax(problem),
        };
        input.read_until(b'\n', &mut head).map_err(|error| unreadable(name, &error))?;
        let certificate = transactions::Certificate::read(&head[..])
            .map_err(|error| refused(crate::plain(&error.to_string())))?;
        let rest = io::read_to_string(input).map_err(|error| unreadable(name, &error))?;
        let extras = if rest.trim().is_empty() { Ok(Extras::default()) } else { serde_json::from_str(&rest) };
        let Extras { initial, sources } = extras.map_err(|error| {
            refused(format!("not a certificate of transactions: {}", one_line(&error.to_string())))
        })?;
        Ok(Self::of_commits(certificate, initial, Choices(sources)))
    }
}

impl VerifyError {
    /// Whether the verifier ran out of time or memory, and found nothing wrong until then.
    #[must_use]
    pub fn is_out_of_limits(&self) -> bool {
        *self == Self::Commits(transactions::VerifyError::TooLarge)
    }
}
