//! What the clients of a test do, and how their answers are judged.

use std::fmt::Debug;
use std::marker::PhantomData;
use std::path::Path;

use engine::workload::Workload as BuiltinWorkload;
use engine::workload::custom::{CustomGenerator, CustomWorkload, WorkloadChoice};
use histories::Model;
use replication::service::kv::Op;

use crate::draw::Draw;
use crate::model_workload::ModelWorkload;
use crate::operation::{Operation, decode, encode};

/// Generates operations of type `O`, and judges their answers.
#[derive(Debug, Clone)]
pub struct Workload<O = Op> {
    pub(crate) choice: WorkloadChoice,
    operation: PhantomData<fn() -> O>,
}

impl Workload {
    /// A workload of the key-value operations [`Op`].
    #[must_use]
    pub const fn builtin(workload: BuiltinWorkload) -> Self {
        Self::of(WorkloadChoice::Known(workload))
    }
}

impl<O: Operation> Workload<O> {
    /// Operations that `generate` draws, and that must be linearizable with respect to `model`, or sequentially consistent if the
    /// [plan](crate::TestPlan::consistency) says so. The model of a log needs [`Model::can_still_return`].
    ///
    /// After the last fault every client does `final_operations`, and again after a node has been killed. They should show the whole
    /// state, so that nothing can be lost unnoticed.
    ///
    /// # Panics
    /// When one of `final_operations` has no JSON form.
    #[must_use]
    pub fn of_model<M>(
        model: M,
        generate: impl Fn(&mut Draw<'_, O>) -> O + Send + Sync + 'static,
        final_operations: &[O],
    ) -> Self
    where
        M: Model<Input = O, Output = O::Answer, State: Debug> + Send + Sync + 'static,
    {
        let last =
            final_operations.iter().map(|op| encode(op).unwrap_or_else(|error| panic!("{error}"))).collect();
        Self::of(WorkloadChoice::Own(CustomWorkload::of_code(
            "model",
            last,
            ModelWorkload::new(model, generate),
        )))
    }

    /// The operations and rules of a workload file, as `tribunal run --workload FILE` takes it. An operation of the file is the variant of
    /// `O` with the same name, and its `value` has the variant's fields.
    ///
    /// # Panics
    /// When the file cannot be read or has an error, or one of its operations is not an `O`.
    #[must_use]
    pub fn of_file(path: impl AsRef<Path>) -> Self {
        let path = path.as_ref();
        let workload = CustomWorkload::load(path).unwrap_or_else(|error| panic!("{error}"));
        for sample in CustomGenerator::samples(&workload) {
            if let Err(error) = decode::<O>(&sample.key.0, &sample.value) {
                let expected = std::any::type_name::<O>();
                panic!(
                    "{}: the operation `{}` with the value {} is not a {expected}: {error}",
                    path.display(),
                    sample.key,
                    sample.value
                );
            }
        }
        Self::of(WorkloadChoice::Own(workload))
    }

    const fn of(choice: WorkloadChoice) -> Self {
        Self { choice, operation: PhantomData }
    }
}
