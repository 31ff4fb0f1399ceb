//! Cycles of transactions as HTML: a box for each transaction, and between them why one comes before the next. Style sheets draw the arrows.

use record::results::cycle::{Cycle, MicroOp, Transaction};

use super::escaped;

pub(super) fn html(cycles: &[Cycle]) -> String {
    if cycles.is_empty() {
        return String::new();
    }
    let about = "Each of these transactions comes before the next one, and the last before the first. So no order explains what they read.";
    let figures: String = cycles.iter().map(figure).collect();
    format!(
        "<h2>The transactions that prove it</h2>\n<p>{about}</p>\n<div class=\"cycles\">\n{figures}</div>\n"
    )
}

fn figure(Cycle { headline, given, transactions }: &Cycle) -> String {
    let given: String = given.iter().map(|given| format!("<br>{}", escaped(given))).collect();
    let headline = escaped(headline);
    let items = transactions.iter().map(transaction).collect::<String>();
    format!(
        "<figure>\n<figcaption>{headline}{given}</figcaption>\n<ol class=\"cycle\">\n{items}</ol>\n</figure>\n"
    )
}

fn transaction(Transaction { name, place, operations, hidden, reason }: &Transaction) -> String {
    let operation = |MicroOp { text, proof }: &MicroOp| {
        let class = if *proof { " class=\"proof\"" } else { "" };
        format!("<li{class}>{}</li>", escaped(text))
    };
    let more = if *hidden == 0 { String::new() } else { format!("<li>and {hidden} more</li>") };
    let operations: String = operations.iter().map(operation).collect();
    let [name, place, reason] = [name, place, reason].map(|text| escaped(text));
    format!(
        "<li><div class=\"txn\"><b>{name}</b> <span>{place}</span><ul>{operations}{more}</ul></div><p>{reason}</p></li>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_users_wrote_stays_text() {
        let text = || "<script>alert(1)</script>\"&".to_owned();
        let operations = vec![MicroOp { text: text(), proof: true }];
        let transaction = Transaction { name: text(), place: text(), operations, hidden: 2, reason: text() };
        let html = html(&[Cycle { headline: text(), given: Some(text()), transactions: vec![transaction] }]);
        assert!(!html.contains("<script"), "{html}");
        assert_eq!(html.matches("&lt;script&gt;alert(1)&lt;/script&gt;&quot;&amp;").count(), 6, "{html}");
        assert!(html.contains("<li>and 2 more</li>"), "{html}");
    }
}
