//! Turns the `shard.json` of an earlier version into the present form. Whatever has an unexpected type is left for the reader to refuse.

use histories::AnomalyKind;
use serde_json::{Value, json};

pub(super) fn to_present(shard: &mut Value) {
    if !shard.is_object() {
        return;
    }
    for counts in objects(&mut shard["cells"]).filter(|counts| counts["endings"].is_null()) {
        counts["endings"] = json!({"unknown": counts["unknown"]});
    }
    if let Value::Object(failures) = shard["failures"].take() {
        let buckets = with_buckets_of(failures.into_values().collect(), shard["buckets"].take());
        shard["buckets"] = buckets.into();
    }
    for bucket in shard.get_mut("buckets").into_iter().flat_map(objects) {
        if bucket["group"].is_object() {
            complete_symptoms(&mut bucket["group"]);
        }
    }
}

/// Shards used to group their failures by signature. Those that have `buckets` too have all invalid runs in both.
fn with_buckets_of(groups: Vec<Value>, buckets: Value) -> Vec<Value> {
    let mut buckets = if let Value::Array(buckets) = buckets { buckets } else { Vec::new() };
    let has_invalid_runs = !buckets.is_empty();
    let first_id =
        buckets.iter().filter_map(|bucket| bucket["id"].as_u64()?.checked_add(1)).max().unwrap_or(0);
    for (number, mut group) in (0..).zip(groups) {
        if has_invalid_runs && group["verdict"] == "invalid" {
            continue;
        }
        if group.is_object() {
            move_shrunk(&mut group);
        }
        let identity = json!({"signature": group["red"]["signature"]});
        buckets.push(json!({"id": first_id.saturating_add(number), "identity": identity, "group": group}));
    }
    buckets
}

fn move_shrunk(group: &mut Value) {
    // The failure whose smallest faults cause this one counts as another symptom of it.
    let relative = group["shrunk"]["same_faults_as"].clone();
    if let Some(always) = group["always"].as_array_mut()
        && relative.is_string()
    {
        always.push(relative);
    }
    // `shrunk` was the case of whichever detail had been shrunk first.
    if let Some(detail) = group["red"]["symptoms"][0]["detail"].as_str()
        && let Some(by_detail) = group.get("shrunk_details")
    {
        group["shrunk"] = by_detail[detail].clone();
    }
}

/// The oldest groups list no runs, and later ones only the signatures of each.
fn complete_symptoms(group: &mut Value) {
    let first = group["red"].clone();
    if group["symptoms"][0].is_null() {
        let shows = group.get("ever").cloned().unwrap_or_else(|| json!([first["signature"]]));
        group["symptoms"] = json!([{"run": group["seeds"][0], "shows": shows}]);
    }
    for (index, symptoms) in objects(&mut group["symptoms"]).enumerate() {
        if index == 0 {
            symptoms["record"] = first["record"].clone();
        }
        if symptoms["failures"].is_null() {
            let mut signatures = symptoms["shows"].as_array().cloned().unwrap_or_default();
            if let Some(own) = signatures.iter().position(|signature| *signature == first["signature"]) {
                signatures.swap(0, own);
            }
            symptoms["failures"] = signatures.iter().filter_map(|it| symptom(it, &first["reason"])).collect();
        }
    }
}

/// `None` if the `signature` names no anomaly, as that of an unknown run does.
fn symptom(signature: &Value, sentence: &Value) -> Option<Value> {
    let name = signature.as_str()?.rsplit('/').next()?;
    let kind: AnomalyKind = serde_json::from_value(name.into()).ok()?;
    Some(json!({"kind": kind, "signature": signature, "sentence": sentence}))
}

fn objects(list: &mut Value) -> impl Iterator<Item = &mut Value> {
    list.as_array_mut().into_iter().flatten().filter(|item| item.is_object())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::aggregate::shard::Shard;

    #[test]
    fn a_failure_that_was_shrunk_to_the_faults_of_another_has_that_as_a_symptom() {
        let mut stored = json!({"cells": [], "regressions": {}, "canaries": {}, "seconds": 1.0, "finished": true, "failures": {
            "vr/stale-answer": {
                "runs": {"0": 2}, "seeds": [{"cell": 0, "seed": 7}], "verdict": "invalid", "always": ["vr/stale-answer"],
                "red": {"signature": "vr/stale-answer", "shows": [], "cause": "violation", "failure": "", "reason": "", "record": "run"},
                "shrunk": {"record": "smallest", "size": "", "same_faults_as": "vr/lost-append"}}}});
        to_present(&mut stored);
        let shard: Shard = serde_json::from_value(stored).unwrap();
        let group = &shard.buckets[0].group;
        assert_eq!(json!(group.always), json!(["vr/lost-append", "vr/stale-read"]));
        assert_eq!(json!(group.identities()), json!([{"signature": "vr/stale-read"}]));
        assert_eq!(json!(Vec::from_iter(group.records())), json!(["run"]));
    }
}
