//! What must hold for any bytes that are read as a history.

use std::io::Cursor;

use histories::checker::executor::SingleThread;
use histories::format::{Format, ReadOptions, edn, read, read_packed, write};
use histories::history::Ending;
use histories::verify::verify;
use histories::{
    Checker, Function, History, Limits, Linearizable, ModelName, Operation, Promise, Proof, Verdict,
};

/// Longer histories are not judged, because the readers are under test.
const OPERATIONS_MAX: usize = 12;

/// The bytes are parsed, or refused in one sentence with the file's name and the line. A parsed history is judged, and must be the same
/// after it was written and read again.
pub fn survives(bytes: &[u8], format: Format) {
    has_one_verdict(bytes);
    let history = match read(bytes, "bytes", format) {
        Ok(parsed) => parsed.history,
        Err(error) => {
            let sentence = error.to_string();
            assert!(sentence.starts_with("bytes line "), "{sentence}");
            assert!(!sentence.contains(char::is_control), "{sentence:?}");
            return;
        }
    };
    for form in [Format::Jsonl, Format::Edn, Format::Porcupine] {
        check_round_trip(&history, form);
    }
    if History::parse(bytes, "bytes").is_ok() {
        edn::export(bytes, "bytes", Vec::new()).expect("what can be read can be exported");
    }
    is_judged(&history);
}

/// Longer texts are not judged as a whole.
const TEXT_BYTES_MAX: usize = 1_000;

/// A short history of any kind is judged without a panic, and its certificate holds after it was written and read again.
fn has_one_verdict(bytes: &[u8]) {
    let Ok(recording) = histories::read_from(bytes, "bytes", ReadOptions::default()) else { return };
    if TEXT_BYTES_MAX < bytes.len() {
        return;
    }
    let limits = Limits::default();
    let Ok(judged) = histories::judge(&recording, &Promise::default(), &limits) else { return };
    let Some(proof) = judged.proof else { return };
    let mut text = Vec::new();
    proof.write(&mut text).expect("memory can be written to");
    let proof = Proof::read(&text[..], "certificate").expect("what was written can be read");
    histories::verify(&recording, &proof, &limits).expect("a certificate of the judge holds");
}

/// Whatever can be read as a stream has the same verdict as a file, for which there is a parser in threads. Other files may be archives.
pub fn is_the_same_as_file_and_stream(bytes: &[u8]) {
    has_one_verdict(bytes);
    let path = std::env::temp_dir().join(format!("histories-fuzz-{}", std::process::id()));
    std::fs::write(&path, bytes).expect("there is room for a temporary file");
    let file = histories::read(&path, ReadOptions::default(), &SingleThread);
    std::fs::remove_file(&path).expect("it was just written");
    let is_tar = bytes.get(257..262) == Some(b"ustar") && bytes.contains(&0);
    if is_tar {
        return;
    }
    let Ok(stream) = histories::read_from(bytes, "bytes", ReadOptions::default()) else { return };
    let file = file.unwrap_or_else(|error| panic!("only the file is refused: {error}"));
    if bytes.len() <= TEXT_BYTES_MAX {
        let verdict = |recording| {
            let judged = histories::judge(recording, &Promise::default(), &Limits::default());
            judged.ok().map(|judged| (judged.verdict.name(), judged.operations))
        };
        assert_eq!(verdict(&file), verdict(&stream));
    }
}

/// The bytes are decompressed and parsed, or refused in one sentence with the file's name.
pub fn unpacks(bytes: &[u8]) {
    if let Err(error) = read_packed(Cursor::new(bytes), "bytes", &ReadOptions::default()) {
        let sentence = error.to_string();
        assert!(sentence.starts_with("bytes"), "{sentence}");
        assert!(!sentence.contains(char::is_control), "{sentence:?}");
    }
}

/// Checks that the history is the same after it was written in this format and read again, if the format can hold it.
fn check_round_trip(history: &History, form: Format) {
    let mut text = Vec::new();
    if write(&mut text, history, form).is_err() {
        return;
    }
    let again = read(&text[..], "again", form)
        .unwrap_or_else(|error| panic!("{error}\n{}", String::from_utf8_lossy(&text)))
        .history;
    // Porcupine's logs cannot hold reasons, the value that a compare-and-set saw, or the name of a register; and Jepsen's counters use the
    // same operation `add` as its sets.
    let describe = |history| operations(history, form);
    assert_eq!(describe(&again), describe(history), "{form}: {}", String::from_utf8_lossy(&text));
}

fn operations(history: &History, form: Format) -> Vec<String> {
    let values = history.values();
    let describe = |operation: Operation<'_>| {
        let ending = match operation.ending {
            Ending::Ok(answer) => format!("ok {}", values.json(answer)),
            Ending::Fail { .. } if form == Format::Porcupine => "fail".to_owned(),
            Ending::Fail { error, saw } => format!("fail {error} {:?}", saw.map(|saw| values.json(saw))),
            Ending::Info { .. } | Ending::Unfinished => "unknown".to_owned(),
        };
        let f = match (operation.f, form) {
            (Function::Inc, Format::Edn) => Function::Add,
            (f, _) => f,
        };
        let key = if form == Format::Porcupine { None } else { operation.key };
        format!("{} {f} {key:?} {} {ending}", operation.process, values.json(operation.value))
    };
    history.operations().iter().map(describe).collect()
}

/// Judges a short history, and checks that its certificate is valid.
fn is_judged(history: &History) {
    if OPERATIONS_MAX < history.operations().len() {
        return;
    }
    let Some(model) = ModelName::of(history) else {
        return;
    };
    let report = Linearizable::new(model).check(history, &Limits::default());
    if report.verdict == Verdict::Valid {
        verify(history, model, &report.certificates).expect("a certificate of the checker holds");
    }
}
