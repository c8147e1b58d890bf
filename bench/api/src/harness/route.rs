//! The measured routes, and the request that each of their numbers stands for (pure).

use std::fmt;

use clap::ValueEnum;

/// The number of users, who take turns.
pub(crate) const USERS: u64 = 64;

const COMMENTS_PER_ARTICLE: u64 = 5;

/// A prime above any number of articles. So its multiples visit each article once, out of order.
const STRIDE: u64 = 1_618_033;

const SENTENCE: &str = "A process handles one message at a time, and its reply leaves after the commit. ";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Route {
    /// Reads one article by its slug. Throng asks its mirror.
    Article,
    /// Reads one article by its id. Throng asks the record.
    ArticleById,
    /// Reads the five comments of an article.
    Comments,
    /// Adds a comment of 130 bytes, and returns it.
    Comment,
    /// Marks a favourite, and returns the article.
    Favorite,
    /// Creates an article of 500 bytes, and returns it.
    Publish,
    #[value(skip)]
    Constant,
}

/// What a blog has before its first round.
#[derive(Default)]
pub(crate) struct Contents {
    pub(crate) tokens: Vec<String>,
    /// The id of each article.
    pub(crate) ids: Vec<String>,
}

pub(crate) struct Request<'a> {
    pub(crate) method: &'static str,
    pub(crate) path: String,
    pub(crate) token: Option<&'a str>,
    pub(crate) body: String,
}

impl Route {
    /// Different numbers make different writes, until each user has marked each article.
    pub(crate) fn request(self, number: u64, contents: &Contents) -> Request<'_> {
        let user = number % USERS;
        let articles = contents.ids.len() as u64;
        let request = match self {
            Self::Article => Request::get(format!("/api/articles/article-{}", scatter(number, articles))),
            Self::ArticleById => {
                Request::get(format!("/api/ids/{}", contents.ids[scatter(number, articles) as usize]))
            }
            Self::Comments => Request::get(comments_path(scatter(number, contents.discussed()))),
            Self::Comment => {
                let body = format!(r#"{{"text":"{number:049} {SENTENCE}"}}"#);
                Request::post(comments_path(contents.article_of_comment(number)), body)
            }
            Self::Favorite => {
                let article = scatter(number / USERS + user * articles / USERS, articles);
                Request::post(format!("/api/articles/article-{article}/favorite"), String::new())
            }
            Self::Publish => Request::post("/api/articles".into(), new_article(number)),
            Self::Constant => return Request::get("/api/constant".into()),
        };
        Request { token: Some(&contents.tokens[user as usize]), ..request }
    }

    pub(crate) fn is_write(self) -> bool {
        matches!(self, Self::Comment | Self::Favorite | Self::Publish)
    }
}

impl fmt::Display for Route {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = self.to_possible_value();
        formatter.write_str(value.as_ref().map_or("constant", |value| value.get_name()))
    }
}

impl Contents {
    /// The number of comments before the first round.
    pub(crate) fn first_comments(&self) -> u64 {
        self.discussed() * COMMENTS_PER_ARTICLE
    }

    /// The number of articles whose comments are read.
    fn discussed(&self) -> u64 {
        self.ids.len() as u64 / 10
    }

    /// Later comments go to the other articles, so that both sides read the same lists in each round.
    fn article_of_comment(&self, number: u64) -> u64 {
        let discussed = self.discussed();
        if number < self.first_comments() {
            return scatter(number, discussed);
        }
        discussed + scatter(number, self.ids.len() as u64 - discussed)
    }
}

impl Request<'_> {
    pub(crate) fn get(path: String) -> Self {
        Self { method: "GET", path, token: None, body: String::new() }
    }

    pub(crate) fn post(path: String, body: String) -> Self {
        Self { method: "POST", path, token: None, body }
    }
}

fn scatter(number: u64, count: u64) -> u64 {
    number * STRIDE % count
}

fn comments_path(article: u64) -> String {
    format!("/api/articles/article-{article}/comments")
}

fn new_article(number: u64) -> String {
    let body = SENTENCE.repeat(5);
    format!(
        r#"{{"slug":"article-{number}","title":"Notes on processes, part {number}","body":"{body}","tags":["rust","otp"]}}"#
    )
}
