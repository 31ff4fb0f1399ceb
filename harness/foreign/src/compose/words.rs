//! Splits a command into words as Compose does, which is without a shell.

/// The words of a command.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Split {
    pub(super) words: Vec<String>,
    /// The operator of the shell at which Compose stops reading.
    pub(super) stopped_at: Option<char>,
}

/// What keeps spaces from ending a word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Enclosure {
    Quotes(char),
    /// A command substitution, which is not run, up to this character.
    Substitution(char),
}

pub(super) fn split(command: &str) -> Result<Split, &'static str> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut enclosure = None;
    let mut stopped_at = None;
    let mut chars = command.chars();
    while let Some(char) = chars.next() {
        let literal = match (enclosure, char) {
            (Some(Enclosure::Quotes(quote)), _) if char == quote => {
                enclosure = None;
                continue;
            }
            (Some(Enclosure::Quotes('\'')), _) => char,
            (_, '\\') => match chars.next().ok_or("it ends with a backslash")? {
                'n' => '\n',
                't' => '\t',
                escaped => escaped,
            },
            (Some(Enclosure::Substitution(end)), _) if char == end => {
                enclosure = None;
                char
            }
            (Some(_), _) => char,
            (None, '\'' | '"') => {
                enclosure = Some(Enclosure::Quotes(char));
                word.get_or_insert_default();
                continue;
            }
            (None, ' ' | '\t' | '\r' | '\n') => {
                words.extend(word.take());
                continue;
            }
            (None, '`') => {
                enclosure = Some(Enclosure::Substitution('`'));
                char
            }
            (None, '(') if word.as_ref().is_some_and(|word| word.ends_with('$')) => {
                enclosure = Some(Enclosure::Substitution(')'));
                char
            }
            (None, '(' | ')') => return Err("it has a parenthesis without quotes"),
            (None, ';' | '&' | '|' | '<' | '>') => {
                // The number of a redirected descriptor.
                word.take_if(|word| char == '>' && word.chars().all(|char| char.is_ascii_digit()));
                stopped_at = Some(char);
                break;
            }
            (None, _) => char,
        };
        word.get_or_insert_default().push(literal);
    }
    if enclosure.is_some() {
        return Err("a quotation mark is not closed");
    }
    words.extend(word);
    Ok(Split { words, stopped_at })
}
