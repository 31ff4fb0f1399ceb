//! Public names of earlier versions. Each module here is re-exported where its names were.

pub(crate) mod session {
    #[doc(hidden)]
    #[deprecated(note = "use `ClientTimeouts`")]
    pub use crate::session::ClientTimeouts as Patience;
    #[doc(hidden)]
    #[deprecated(note = "use `RetryPolicy`")]
    pub use crate::session::RetryPolicy as Persistence;
}
