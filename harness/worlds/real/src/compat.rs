//! Deprecated aliases for the public names of earlier releases that have moved or changed.

/// Re-exported by `worlds`.
pub(crate) mod in_root {
    #[doc(hidden)]
    #[deprecated(note = "use `worlds::builtin`")]
    pub mod own {
        pub use crate::builtin::{NoAdministrator, is_settled};

        #[doc(hidden)]
        #[deprecated(note = "use `worlds::builtin::BuiltinSystem`")]
        pub use crate::builtin::BuiltinSystem as OwnSystem;

        #[doc(hidden)]
        #[deprecated(note = "use `worlds::builtin::kv`")]
        pub mod kv {
            pub use crate::builtin::kv::{op, outcome};
        }

        #[doc(hidden)]
        #[deprecated(note = "use `worlds::builtin::timeouts`")]
        pub mod patience {
            pub use crate::builtin::timeouts::{of_admin, of_client};
        }
    }
}

#[cfg(target_os = "linux")]
impl crate::real::RealWorld {
    /// The former name of [`Self::open_without_warm_up`].
    #[doc(hidden)]
    #[deprecated(note = "use `open_without_warm_up`")]
    pub fn open_unrehearsed(
        system: &dyn contract::ProcessSystem,
        config: &crate::real::RealConfig,
    ) -> std::io::Result<Self> {
        Self::open_without_warm_up(system, config)
    }
}

#[cfg(target_os = "linux")]
#[expect(non_upper_case_globals, reason = "they were variants")]
impl crate::real::Clocks {
    /// The former name of `Host`.
    #[doc(hidden)]
    #[deprecated(note = "use `Host`")]
    pub const OfTheMachine: Self = Self::Host;
}
