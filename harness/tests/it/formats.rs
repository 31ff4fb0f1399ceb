//! Everything that shows a campaign, with text that means something to terminals, Markdown, XML and GitHub. `formats.txt` has what is expected,
//! and `UPDATE_GOLDENFILES=1` writes it anew.

use campaign::format::Format;
use campaign::{CampaignDirectory, Summary, buckets, progress};
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Shard;
use record::results::{Cause, VerdictKind};

use crate::home::Home;

const NASTY: &str = "<b>&\"'`|*]]>%0A\u{1b}[2J\r\n::error::x,\u{fffe}";

/// A campaign whose system, commit, reason, directory and recorded case all have that name.
fn nasty() -> Summary {
    let home = Home::new();
    home.run("campaign plan --system pb --workload append --runs 1 --shards 1 --directory .").prints(0, &[]);
    let directory = CampaignDirectory::at(home.path());
    let mut plan = directory.plan().expect("it was written");
    plan.goals.cells[0].system = NASTY.to_owned();
    plan.goals.cells[0].settings.system = NASTY.into();
    plan.commits.insert(NASTY.to_owned(), "8ab1".to_owned());
    directory.write_plan(&plan).expect("it can be written");

    let mut run = Outcome { verdict: VerdictKind::Invalid, ..Outcome::failed(NASTY, 7, NASTY.to_owned()) };
    run.failure
        .iter_mut()
        .for_each(|failure| (failure.cause, failure.record) = (Cause::Violation, Some(NASTY.into())));
    let mut shard = Shard { finished: true, seconds: 2.0, ..Shard::new(1) };
    shard.regressions.insert(NASTY.to_owned(), run.clone());
    buckets::count_run(&mut shard, &plan, 0, &run);
    directory.write_shard(&plan, 0, &shard).expect("it can be written");
    Summary::of(&directory).expect("it was written")
}

#[test]
fn text_stays_text_in_every_format() {
    let summary = nasty();
    let formats = [Format::Terminal, Format::Markdown, Format::JUnit, Format::Annotations];
    let mut shown = formats.map(|format| format!("--- {format:?}\n{}\n", format.of(&summary))).concat();
    shown += &format!("--- Plain\n{}\n", progress::line(&summary.plan, &summary.total, 0.5));
    shown += &format!("--- Live\n{}", progress::table(&summary.plan, &summary.total, 0.5));
    let shown = shown.replace(&report::terminal::banner(VerdictKind::Invalid), "INVALID");
    assert!(!shown.contains(['\u{1b}', '\r']), "{shown:?}");

    let expected = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/formats.txt");
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs_err::write(expected, &shown).unwrap();
    }
    assert_eq!(shown, fs_err::read_to_string(expected).unwrap());
}
