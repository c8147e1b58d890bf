//! Reads the prose and the links of Markdown texts (pure). The architecture tests use this file too.

/// The lines of a Markdown text that are neither code nor comments.
pub(crate) fn prose(text: &str) -> impl Iterator<Item = &str> {
    let mut in_code = false;
    let mut in_comment = false;
    text.lines().filter(move |line| {
        let line = line.trim();
        if in_comment || (!in_code && line.starts_with("<!--")) {
            in_comment = !line.ends_with("-->");
            return false;
        }
        let is_fence = line.starts_with("```");
        in_code ^= is_fence;
        !in_code && !is_fence
    })
}

/// The targets of `[text](target)`, `![text](target)` and `[name]: target`.
pub(crate) fn targets(text: &str) -> Vec<&str> {
    let inline = prose(text)
        .flat_map(|line| line.split("](").skip(1))
        .filter_map(|rest| rest.split([')', ' ']).next());
    let named = prose(text).filter(|line| line.starts_with('[')).filter_map(|line| line.split_once("]: "));
    inline.chain(named.map(|(_, target)| target)).collect()
}
