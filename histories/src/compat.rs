//! Public names of earlier versions. Each module here is re-exported where its names were.

pub(crate) mod report {
    #[doc(hidden)]
    #[deprecated(note = "use `describe`")]
    pub use crate::report::scene::describe as told;
}

pub(crate) mod verify {
    #[doc(hidden)]
    #[deprecated(note = "use `VerifyError`")]
    pub use crate::verify::VerifyError as Doubt;
}
