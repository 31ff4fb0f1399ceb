//! The code of the tutorial.

mod counter;
mod one_leader;

#[test]
fn the_tutorial_shows_the_code_that_is_tested() {
    let tutorial = include_str!("../../../../docs/tutorial/your-protocol.md");
    for source in [include_str!("tutorial/one_leader.rs"), include_str!("tutorial/counter.rs")] {
        let lines = source
            .lines()
            .filter(|line| !line.starts_with("#[should_panic") && !line.starts_with("#[ignore"));
        let code = lines.collect::<Vec<_>>().join("\n");
        for block in code.split("\n\n// The protocol.\n\n") {
            assert!(tutorial.contains(block), "the tutorial differs from:\n{block}");
        }
    }
}
