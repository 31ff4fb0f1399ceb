//! Histories whose times are seconds with a fraction.

use histories::format::ReadOptions;
use histories::read_from;

/// A write and a read at these `times`, in each syntax that has times.
fn files(times: [&str; 4]) -> [String; 3] {
    let events = [("invoke", "write"), ("ok", "write"), ("invoke", "read"), ("ok", "read")];
    let file = |line: fn(&str, &str, &str) -> String| -> String {
        times.iter().zip(events).map(|(time, (edge, f))| line(time, edge, f) + "\n").collect()
    };
    [
        file(|time, edge, f| format!(r#"{{"t":{time},"process":0,"type":"{edge}","f":"{f}","value":1}}"#)),
        file(|time, edge, f| {
            format!(r#"{{"time": {time}, "process": 0, "type": "{edge}", "f": "{f}", "value": 1}}"#)
        }),
        file(|time, edge, f| format!("{{:time {time}, :process 0, :type :{edge}, :f :{f}, :value 1}}")),
    ]
}

fn check(times: [&str; 4], expected_ns: [u64; 4], expected_warnings: usize) {
    for file in files(times) {
        let recording = read_from(file.as_bytes(), "file", ReadOptions::default()).expect("it is a history");
        let history = recording.history().expect("it has operations");
        let edges =
            history.operations().iter().flat_map(|operation| [Some(operation.call), operation.completed]);
        assert_eq!(Vec::from_iter(edges.flatten().map(|time| time.0)), expected_ns, "{file}");
        assert_eq!(recording.warnings.len(), expected_warnings, "{file}");
    }
}

#[test]
fn a_time_with_a_fraction_is_in_seconds() {
    check(["1.5", "1.75", "2.0", "2.25"], [1_500_000_000, 1_750_000_000, 2_000_000_000, 2_250_000_000], 0);
    check(["0", "5e-05", "2", "2.0000000019"], [0, 50_000, 2_000_000_000, 2_000_000_001], 0);
}

#[test]
fn seconds_since_1970_keep_their_nanoseconds() {
    let times = ["1700000000.5", "1700000000.500000001", "1700000000.500000002", "1700000001"];
    let base_ns = 1_700_000_000_500_000_000;
    check(times, [base_ns, base_ns + 1, base_ns + 2, base_ns + 500_000_000], 0);
}

#[test]
fn whole_seconds_before_the_first_fraction_get_a_warning() {
    check(["1", "2", "2.5", "3"], [1, 2, 2_500_000_000, 3_000_000_000], 1);
}

#[test]
fn a_negative_or_huge_time_is_refused() {
    for time in ["-0.5", "1700000000000.5", "1e12"] {
        for file in files(["0.5", time, "3.5", "4.5"]) {
            let error =
                read_from(file.as_bytes(), "file", ReadOptions::default()).expect_err("it is refused");
            assert!(error.to_string().contains("seconds with a fraction"), "{error}");
        }
    }
}
