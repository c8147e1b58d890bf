//! The code blocks of a page of the guide, for a test that follows that page.

use std::{collections::VecDeque, fs};

use crate::new_project::project::root;

pub(crate) struct Blocks {
    page: String,
    /// The language and the text of each block that the test has not taken yet.
    rest: VecDeque<(String, String)>,
}

impl Blocks {
    pub(crate) fn read(name: &str) -> Blocks {
        let page = fs::read_to_string(root().join("docs").join(name)).unwrap();
        let mut rest = VecDeque::new();
        for block in page.split("\n```").skip(1).step_by(2) {
            let (fence, text) = block.split_once('\n').unwrap();
            let language = fence.split(',').next().unwrap();
            rest.push_back((language.to_owned(), format!("{text}\n")));
        }
        Blocks { page, rest }
    }

    /// Takes the next block, which has to be in this language.
    #[track_caller]
    pub(crate) fn next(&mut self, language: &str) -> String {
        let (found, text) = self.rest.pop_front().expect("the page has no further block");
        assert_eq!(found, language, "{text}");
        text
    }

    /// Returns a command that has to be in a sentence of the page.
    #[track_caller]
    pub(crate) fn inline<'a>(&self, command: &'a str) -> &'a str {
        assert!(self.page.contains(&format!("`{command}`")), "the page lacks `{command}`");
        command
    }

    #[track_caller]
    pub(crate) fn assert_all_taken(&self) {
        assert!(self.rest.is_empty(), "the test leaves out {:?}", self.rest);
    }
}
