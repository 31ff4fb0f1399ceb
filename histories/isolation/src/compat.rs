//! Public names of earlier versions.

#[doc(hidden)]
#[deprecated(note = "use `Dependency`")]
pub use histories::transactions::Dependency as Because;
#[doc(hidden)]
#[deprecated(note = "use `DrawnAccess`")]
pub use histories::transactions::DrawnAccess as Shown;
#[doc(hidden)]
#[deprecated(note = "use `DrawnTxn`")]
pub use histories::transactions::DrawnTxn as Party;
#[doc(hidden)]
#[deprecated(note = "use `Relevance`")]
pub use histories::transactions::Relevance as Part;
#[doc(hidden)]
#[deprecated(note = "use `VerifyError`")]
pub use histories::transactions::VerifyError as Doubt;
