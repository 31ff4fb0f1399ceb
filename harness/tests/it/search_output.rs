//! What a search or a campaign says about its findings: on the terminal, as JSON, and on its page.

use serde_json::Value;

use crate::home::{Home, contains, text};

const SEARCH: &str = "search vr --flaw vr-read-without-lease -w register --nemesis pause --rate 20 --time-limit 5s \
    --fail-fast --seed 1 --jobs 1";

const CAMPAIGN: &str = "shrink = '1ms'\n[[cells]]\nsystem = 'vr'\nflaw = 'vr-read-without-lease'\nnemesis = 'primaries'\n\
    workload = 'append,register,set,counter,kv,lock,queue,txn-register'\nrate = 50\ntime-limit = '10s'\nruns = 2";

fn first_failure(home: &Home) -> Value {
    home.json("store/campaigns/latest/summary.json")["failures"][0].take()
}

#[test]
#[ignore = "long"]
fn an_entry_describes_one_run_and_its_name_replays_the_smallest() {
    let home = Home::new();
    let ended = home.run(SEARCH);
    let failure = first_failure(&home);
    let name = text(&failure["finding"]["name"]);
    let first = home.json(&format!("{}/results.json", text(&failure["record"])));
    let smallest = home.json(&format!("{}/results.json", text(&failure["shrunk"]["record"])));
    let sentence = |results: &Value| text(&results["story"]["findings"][0]["sentence"]).to_owned();
    assert_ne!(sentence(&first), sentence(&smallest));
    contains(text(&failure["reason"]), &[&sentence(&first)]);
    assert_eq!(failure["seed"], first["seed"]);

    let heading = format!("vr/{name} (new): A node served a stale read (in 1 ");
    let replay = format!("tribunal replay {name}\n");
    ended.prints(1, &[&heading, &sentence(&smallest), &replay, "flaw        vr-read-without-lease"]);
    home.run(&format!("replay {name}")).prints(1, &[&sentence(&smallest)]);
    assert_eq!(home.read("store/.gitignore"), "*\n");
}

#[test]
#[ignore = "long"]
fn a_campaign_fits_a_terminal_and_its_page_looks_like_that_of_a_run() {
    let home = Home::with(&[("ci.toml", CAMPAIGN)]);
    let ended = home.run("campaign ci.toml --seed 2 --jobs 1");
    ended.prints(1, &[" of 16 runs)\n", "\n  txn-register  "]);
    let drawn = Vec::from_iter(ended.out.lines().filter(|line| line.starts_with("    ")));
    assert!(!drawn.is_empty() && drawn.iter().all(|line| line.len() <= 100), "{}", ended.out);
    contains(
        &home.read("store/campaigns/latest/report.html"),
        &[
            "<span class=\"verdict invalid\">",
            "campaign of vr, flaw vr-read-without-lease",
            &format!("<h1>{}</h1>", text(&first_failure(&home)["headline"])),
            "<table class=\"scene\">",
            "<code>tribunal retest ",
        ],
    );
}

#[test]
fn git_ignores_only_a_new_store_with_the_default_name() {
    let run =
        "run --world sim --system pb --workload append --nemesis none --time-limit 1s --rate 20 --seed 1";
    let home = Home::new();
    home.run(&format!("{run} --store kept"));
    home.run(run);
    assert!(home.path().join("kept/latest").exists() && !home.path().join("kept/.gitignore").exists());
    std::fs::remove_file(home.path().join("store/.gitignore")).unwrap();
    home.run(run);
    assert!(!home.path().join("store/.gitignore").exists());
}
