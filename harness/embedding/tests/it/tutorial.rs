//! The code of the tutorial.

mod counter;
mod one_leader;
mod one_leader_fixed;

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

#[test]
fn the_tutorial_shows_the_fix_that_is_tested() {
    let tutorial = include_str!("../../../../docs/tutorial/your-protocol.md");
    let (_, rest) = tutorial.split_once("Move `io.persist` up:\n\n```rust\n").expect("it has a fix");
    let (fix, _) = rest.split_once("```").expect("the block ends");
    let (_, answer) = fix.split_once('\n').expect("the answer follows the moved line");
    let fixed = include_str!("tutorial/one_leader.rs")
        .replace(&format!("{answer}        io.persist(request);\n"), fix)
        .replace("#[should_panic(expected = \"one-leader broke a promise\")]\n", "");
    assert!(fixed.contains(fix), "{fixed}");
    assert_eq!(fixed, include_str!("tutorial/one_leader_fixed.rs"));
}
