//! A blog with users, articles, comments, tags and favourites, from generators and a few lines by hand.

use std::{fs, path::Path, process::Command};

use crate::new_project::{
    project::{assert_has, succeeds},
    shop::Shop,
    steps::Steps,
};

const GENERATORS: [&str; 9] = [
    "accounts",
    "record article title slug:unique body:text status:enum:draft,published --public",
    "record comment body:text article:references parent:references:comment:optional --public",
    "record favourite article:references",
    "record follow writer:references:account",
    // The blog does not need these. They have the remaining kinds of fields, and the name of a derive.
    "record payout amount:decimal tip:decimal:optional due:date:unique paid:datetime:optional at:datetime \
     way:enum:bank,gift-card:optional note:optional rate:float:optional order:int:optional",
    "record table is_free:bool",
    "record ticket title:unique body:text count:int price:decimal tip:decimal:optional due:date at:datetime:optional \
     way:enum:bank,gift-card rate:float:optional is_open:bool parent:references:ticket:optional --json",
    "record page slug:unique rank:int:optional reader:references:account:optional --json --public",
];

/// The file, the line that is found, and the lines that go above it.
const EDITS: [(&str, &str, &str); 4] = [
    (
        "article/mod.rs",
        "    pub title:",
        "    #[serde(default)]\n    #[table(index)]\n    pub tags: Vec<String>,\n",
    ),
    ("favourite/mod.rs", "pub struct Favourite", "#[record(unique = [owner, article])]\n"),
    ("follow/mod.rs", "pub struct Follow", "#[record(unique = [owner, writer])]\n"),
    ("lib.rs", "pub mod favourite;", "#[cfg(test)]\nmod deletions;\n"),
];
const QUERIES: &str = include_str!("blog/queries.rs.txt");
const HANDWRITTEN_LINES_MAX: usize = 150;

fn write_by_hand(source: &Path) {
    let edit = |file: &str, place: &str, lines: &str| {
        let code = fs::read_to_string(source.join(file)).unwrap();
        assert_has(&code, &[place]);
        fs::write(source.join(file), code.replacen(place, &format!("{lines}{place}"), 1)).unwrap();
    };
    for (file, place, lines) in EDITS {
        edit(file, place, lines);
    }
    edit("lib.rs", "\nuse throng::app", "pub mod queries;\n");
    fs::write(source.join("queries.rs"), QUERIES).unwrap();
    fs::write(source.join("deletions.rs"), include_str!("blog/deletions.rs.txt")).unwrap();
}

#[test]
#[ignore = "needs builds of its own, and npm"]
fn a_blog_needs_few_lines_for_its_data_and_none_to_delete_a_user() {
    let lines =
        QUERIES.lines().count() + EDITS.iter().map(|(.., lines)| lines.lines().count()).sum::<usize>();
    println!("the blog has {lines} handwritten lines for its data");
    assert!(lines < HANDWRITTEN_LINES_MAX);

    let said = succeeds(blog().cargo("test --lib").env("THRONG_SCHEMA", "update"));
    assert!(!said.contains("warning"), "{said}");
    assert_has(
        &said,
        &["test deletions::", "test comment::", "test payout::", "test ticket::", "test page::"],
    );
}

pub(super) fn blog() -> Shop {
    Shop::lock_project("blog", "--app", |project| {
        for words in GENERATORS {
            Steps::of(project, words);
        }
        write_by_hand(&project.join("src"));
        succeeds(
            Command::new("npm").args(["install", "--no-audit", "--ignore-scripts"]).current_dir(project),
        );
    })
}
