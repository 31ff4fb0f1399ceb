//! Tests with whole files: they are read and judged, and the output is compared.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use histories::format::{Format, read_file};
use histories::history::{Parsed, Warning};
use histories::{Limits, Linearizable, ModelName, Verdict};

fn testdata() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata")
}

/// The verdict and warnings for the file, or why it is not a history.
fn judged(path: &Path, model: ModelName) -> Result<(Verdict, Vec<Warning>), String> {
    let Parsed { history, warnings, .. } =
        read_file(path, Format::Auto).map_err(|error| error.defect.to_string())?;
    let report = Linearizable::new(model).judge(&history, &Limits::default());
    report.map(|report| (report.verdict, warnings)).map_err(|mismatch| mismatch.to_string())
}

fn verdict_of(file: &str, model: ModelName) -> String {
    match judged(&testdata().join(file), model) {
        Err(error) => format!("error\t{error}"),
        Ok((verdict, warnings)) => {
            let verdict = match verdict {
                Verdict::Valid => "valid".to_owned(),
                Verdict::Unknown(reason) => format!("unknown\t{reason}"),
                Verdict::Invalid(anomalies) => {
                    anomalies.iter().fold("invalid".to_owned(), |mut text, anomaly| {
                        let ops: Vec<u64> = anomaly.ops.iter().map(|op| op.0).collect();
                        write!(text, "\t{:?} {ops:?} {}", anomaly.kind, anomaly.sentence)
                            .expect("writing to a string cannot fail");
                        text
                    })
                }
            };
            let warnings =
                warnings.iter().map(|warning| format!("\tline {}: {}", warning.line, warning.text));
            warnings.fold(verdict, |text, warning| text + &warning)
        }
    }
}

/// `testdata/judgements.tsv` contains the expected output for each file. `UPDATE=1` rewrites it, to be read in a review.
#[test]
fn files_are_judged_as_expected() {
    let path = testdata().join("judgements.tsv");
    let expected = std::fs::read_to_string(&path).unwrap();
    assert!(!expected.is_empty(), "{} lists no file", path.display());
    let mut actual = String::new();
    for line in expected.lines() {
        let mut fields = line.split('\t');
        let file = fields.next().unwrap();
        let model = fields.next().unwrap();
        writeln!(actual, "{file}\t{model}\t{}", verdict_of(file, model.parse().unwrap())).unwrap();
    }
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, actual).unwrap();
    } else {
        assert_eq!(actual, expected, "UPDATE=1 rewrites it");
    }
}

#[test]
#[ignore = "needs the data of Porcupine's tests: PORCUPINE_DATA=FOLDER cargo test -p histories -- --ignored"]
fn porcupines_files_get_the_same_verdicts_as_from_porcupine() {
    let directory =
        PathBuf::from(std::env::var_os("PORCUPINE_DATA").expect("PORCUPINE_DATA names the directory"));
    let verdicts = std::fs::read_to_string(directory.join("VERDICTS.tsv")).unwrap();
    assert!(!verdicts.is_empty(), "VERDICTS.tsv lists no file");
    for line in verdicts.lines() {
        let (file, expected) = line.split_once('\t').unwrap();
        let model = if file.starts_with("kv/") { ModelName::Kv } else { ModelName::CasRegister };
        let (verdict, _) = judged(&directory.join(file), model).unwrap();
        let expected = if expected == "ok" { "valid" } else { "invalid" };
        assert_eq!(verdict.name(), expected, "{file}");
    }
}
