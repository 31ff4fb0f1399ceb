//! Maelstrom's names of consistency models, which are those of Elle.

use histories::promise::Consistency::{self, Eventual, Isolation, Linearizable, Sequential};
use histories::transactions::Level::{
    self, ReadAtomic, ReadCommitted, RepeatableRead, Serializable, SnapshotIsolation, StrictSerializable,
};
use nemesis_policy::UnknownName;

/// Models that `histories` does not know, or places differently, each with a weaker and a stronger level.
const UNCHECKED: [(&str, Level, Level); 4] = [
    // Unlike `causal`, it says nothing about the order of a client's transactions.
    ("causal-cerone", ReadAtomic, SnapshotIsolation),
    ("cursor-stability", ReadCommitted, RepeatableRead),
    ("ROLA", ReadAtomic, SnapshotIsolation),
    ("view-serializable", ReadCommitted, Serializable),
];

/// A model that the user has named.
#[derive(Debug, Clone, Copy)]
pub(super) enum Model {
    Checked(Consistency),
    Unchecked { name: &'static str, weaker: Level, stronger: Level },
}

pub(super) fn parse(names: &[String]) -> Result<Vec<Model>, String> {
    let unchecked =
        UNCHECKED.map(|(name, weaker, stronger)| (name, Model::Unchecked { name, weaker, stronger }));
    let ours = Consistency::all().map(|consistency| match consistency {
        Consistency::Between(level) => {
            (level.name, Model::Unchecked { name: level.name, weaker: level.lower, stronger: level.upper })
        }
        Linearizable | Sequential | Eventual | Isolation(_) => {
            (consistency.name(), Model::Checked(consistency))
        }
    });
    let synonyms = Level::ALIASES.map(|(name, level)| (name, Model::Checked(Isolation(level))));
    let known: Vec<(&str, Model)> = unchecked.into_iter().chain(ours).chain(synonyms).collect();
    let find = |wanted: &String| match known.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted.trim()))
    {
        Some((_, model)) => Ok(*model),
        None => Err(UnknownName::new("model", wanted, known.iter().map(|(name, _)| *name)).to_string()),
    };
    names.iter().map(find).collect()
}

/// The fewest models that together imply all `wanted` ones. Fails if that takes a model without a checker.
pub(super) fn for_transactions(wanted: &[Model]) -> Result<Vec<Consistency>, String> {
    let mut strongest: Vec<Consistency> = Vec::new();
    for model in wanted {
        if let Model::Checked(model) = *model
            && !strongest.iter().any(|other| implies(*other, model))
        {
            strongest.retain(|other| !implies(model, *other));
            strongest.push(model);
        }
    }
    for model in wanted {
        if let Model::Unchecked { name, weaker, stronger } = *model
            && !strongest.iter().any(|other| implies(*other, Isolation(stronger)))
        {
            return Err(format!(
                "there is no checker for {name}; {weaker} is weaker, and {stronger} is stronger"
            ));
        }
    }
    Ok(strongest)
}

/// The strongest of the `wanted` models that says something about a single register.
pub(super) fn for_registers(wanted: &[Model]) -> Option<Consistency> {
    let is_wanted =
        |model| wanted.iter().any(|other| matches!(other, Model::Checked(other) if *other == model));
    if is_wanted(Isolation(StrictSerializable)) {
        return Some(Linearizable);
    }
    [Linearizable, Sequential, Eventual].into_iter().find(|model| is_wanted(*model))
}

fn implies(stronger: Consistency, weaker: Consistency) -> bool {
    // Transactions are linearizable if they are strictly serializable.
    let level =
        |model| if model == Linearizable { Some(StrictSerializable) } else { Consistency::level(model) };
    match (level(stronger), level(weaker)) {
        (Some(stronger), Some(weaker)) => stronger.implies(weaker),
        _ => stronger == weaker,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn models(list: &str) -> Result<Vec<Model>, String> {
        parse(&list.split(',').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn a_list_is_reduced_to_its_strongest_models() {
        let check = |list: &str, expected: &[Level]| {
            let expected: Vec<Consistency> = expected.iter().copied().map(Isolation).collect();
            assert_eq!(for_transactions(&models(list).unwrap()).unwrap(), expected, "{list}");
        };
        check("read-uncommitted, read-committed,PL-1", &[ReadCommitted]);
        check("strong-serializable,serializable", &[StrictSerializable]);
        check("monotonic-atomic-view,PL-SI", &[SnapshotIsolation]);
        check("snapshot-isolation,read-committed,repeatable-read", &[SnapshotIsolation, RepeatableRead]);
    }

    #[test]
    fn a_model_without_a_checker_is_refused_with_its_neighbours() {
        let refused = for_transactions(&models("read-committed,monotonic-atomic-view").unwrap()).unwrap_err();
        assert!(refused.ends_with("read-committed is weaker, and read-atomic is stronger"), "{refused}");
        assert!(models("serialisable").unwrap_err().contains("serializable"));
        assert!(UNCHECKED.into_iter().all(|(_, weaker, stronger)| stronger.implies(weaker)));
    }

    #[test]
    fn registers_keep_the_strongest_model_that_applies_to_them() {
        let check =
            |list: &str, expected| assert_eq!(for_registers(&models(list).unwrap()), expected, "{list}");
        check("sequential,strict-serializable", Some(Linearizable));
        check("sequential,read-committed", Some(Sequential));
        check("read-committed", None);
    }
}
