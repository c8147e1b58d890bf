//! The one way in which the product asks for a fault that a test has planted.

/// Whether a test has planted this variant of the calling crate's `PlantedFault`.
///
/// It is the constant `false` unless that crate has its feature `simulation`. Prefer a wrapped back end for a
/// fault that the store could have.
#[doc(hidden)]
#[macro_export]
#[expect(clippy::crate_in_macro_def, reason = "each crate has its own faults")]
macro_rules! __planted {
    ($planted:expr, $fault:ident) => {
        cfg!(feature = "simulation") && crate::planted_fault::PlantedFault::$fault.is_in($planted)
    };
}
