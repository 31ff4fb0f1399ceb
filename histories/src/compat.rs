//! Public names of earlier versions. Each module here is re-exported where its names were.

use serde_json::Value;

use crate::history::{Builder, Defect, Time};
use crate::{Function, Outcome};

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

impl Builder {
    /// The former name of [`Self::invoke_with`].
    #[doc(hidden)]
    #[deprecated(note = "use `invoke_with`")]
    pub fn ask(&mut self, t: Time, process: u64, f: Function, key: &str, value: Value) -> Result<(), Defect> {
        self.invoke_with(t, process, f, key, value)
    }

    /// The former name of [`Self::complete_with`].
    #[doc(hidden)]
    #[deprecated(note = "use `complete_with`")]
    pub fn answer(&mut self, t: Time, process: u64, outcome: Outcome) -> Result<(), Defect> {
        self.complete_with(t, process, outcome)
    }
}
