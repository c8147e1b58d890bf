//! The records of these tests.

use std::{collections::BTreeSet, time::Duration};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use throng::{
    durable::{DurableError, MemoryBackend, Store},
    mirror::Table,
    prelude::*,
    records::{Id, Item, Record, Records, methods},
    store::backend::{KeyRange, Space},
};
use throng_test_support::HANG;
use tokio::time::{Instant, sleep};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Record, Table)]
#[record("authors")]
pub(super) struct Author {
    #[record(unique)]
    pub(super) name: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Record, Table)]
#[record("articles", collection(comments: u64 => Comment), collection(favourites: Id<Author> => ()))]
#[record(unique = [author, slug])]
pub(super) struct Article {
    #[record(on_delete = delete)]
    pub(super) author: Id<Author>,
    pub(super) slug: Option<String>,
    #[record(on_delete = clear)]
    pub(super) reviewer: Option<Id<Author>>,
    #[record(on_delete = clear)]
    #[table(index)]
    pub(super) readers: BTreeSet<Id<Author>>,
    #[record(on_delete = delete)]
    pub(super) follows: Option<Id<Article>>,
    #[record(created_at)]
    pub(super) created_at: Timestamp,
    pub(super) views: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Item, Table)]
pub(super) struct Comment {
    #[record(on_delete = delete)]
    pub(super) author: Id<Author>,
    #[record(on_delete = clear)]
    pub(super) mentions: Vec<Id<Author>>,
    pub(super) text: String,
}

#[methods]
impl Article {
    #[call]
    pub(super) fn write(author: Id<Author>, slug: String) -> Result<Article, String> {
        if slug.is_empty() {
            return Err("it needs a slug".into());
        }
        Ok(Article { slug: Some(slug), ..article(author) })
    }

    #[cast]
    pub(super) fn view(&mut self) {
        self.views += 1;
    }

    #[call]
    pub(super) fn view_in_an_hour(&mut self, article: Id<Article>, ctx: &mut Ctx<Self>) {
        ctx.schedule("view", Duration::from_hours(1), Article::MESSAGE.pass_on(article));
    }

    #[cast]
    fn pass_on(&mut self, article: Id<Article>, ctx: &mut Ctx<Self>) {
        ctx.post(&ctx.via(article), Article::MESSAGE.view());
    }

    #[call]
    pub(super) fn review(&mut self, reviewer: Id<Author>) {
        self.views += 1;
        self.reviewer = Some(reviewer);
    }

    #[call]
    pub(super) fn hand_over_in_an_hour(&mut self, author: Id<Author>, ctx: &mut Ctx<Self>) {
        ctx.schedule("handover", Duration::from_hours(1), Article::MESSAGE.hand_over(author));
    }

    #[cast]
    pub(super) fn hand_over(&mut self, author: Id<Author>) {
        self.author = author;
    }

    #[call]
    pub(super) fn withdraw(&mut self, is_sure: bool, ctx: &mut Ctx<Self>) -> Result<(), ()> {
        self.views = 0;
        ctx.delete();
        is_sure.then_some(()).ok_or(())
    }

    #[call]
    pub(super) fn comment(&mut self, number: u64, comment: Comment, ctx: &mut Ctx<Self>) {
        ctx.collection(&Article::COMMENTS).insert(number, comment);
    }

    #[call]
    pub(super) fn favour(&mut self, author: Id<Author>, ctx: &mut Ctx<Self>) {
        ctx.collection(&Article::FAVOURITES).insert(author, ());
    }

    #[call]
    pub(super) async fn items(&self, ctx: &mut Ctx<Self>) -> Result<(Vec<Comment>, Vec<Id<Author>>), Halt> {
        let comments = ctx.collection(&Article::COMMENTS).range(..).limit(1_000).page().await?.rows;
        let favourites = ctx.collection(&Article::FAVOURITES).range(..).page().await?.rows;
        let comments = comments.into_iter().map(|(_, comment)| comment);
        Ok((comments.collect(), favourites.into_iter().map(|(author, ())| author).collect()))
    }
}

pub(super) struct Blog {
    pub(super) store: Store,
    pub(super) authors: Records<Author>,
    pub(super) articles: Records<Article>,
    tree: Pid<Supervisor>,
}

impl Blog {
    pub(super) async fn in_memory() -> Blog {
        Blog::on(&MemoryBackend::new()).await
    }

    pub(super) async fn on(memory: &MemoryBackend) -> Blog {
        Blog::start(&Store::new(&Node::new("blog"), memory.clone())).await
    }

    pub(super) async fn start(store: &Store) -> Blog {
        let (authors, articles) = (Records::new(store), Records::new(store));
        let tree = Supervisor::one_for_one("blog").child(&authors).child(&articles);
        Blog { tree: store.node().start(tree).await.unwrap(), store: store.clone(), authors, articles }
    }

    pub(super) async fn stop(self) {
        stop(self.store.node(), self.tree).await;
    }

    pub(super) async fn author(&self, name: &str) -> Id<Author> {
        self.authors.create(Author { name: name.into() }).timeout(HANG).await.unwrap()
    }

    /// The stored articles, read without their processes.
    pub(super) async fn all_articles(&self) -> Vec<(Id<Article>, Article)> {
        let mut states = self.articles.durable().states();
        let mut all = Vec::new();
        while let Some((id, state)) = states.next().await.transpose().unwrap() {
            all.extend(state.map(|article| (id, article)));
        }
        all
    }

    /// Waits until no task and no due message is left.
    pub(super) async fn until_quiet(&self) {
        let began = Instant::now();
        while self.count("throng.messages").await + self.count("throng.cleanup").await > 0 {
            assert!(began.elapsed() < 3 * HANG, "the store does not become quiet");
            sleep(Duration::from_millis(20)).await;
        }
    }

    pub(super) async fn count(&self, space: &'static str) -> usize {
        self.store.scan(&Space::new(space), KeyRange::prefix([]), 1_000).await.unwrap().len()
    }
}

pub(super) fn article(author: Id<Author>) -> Article {
    Article {
        author,
        slug: None,
        reviewer: None,
        readers: BTreeSet::new(),
        follows: None,
        created_at: Timestamp::UNIX_EPOCH,
        views: 0,
    }
}

pub(super) fn cause<T: std::fmt::Debug>(result: Result<T, CallError>) -> DurableError {
    let error = result.unwrap_err();
    DurableError::of_call(&error).unwrap_or_else(|| panic!("{error}")).clone()
}

pub(super) async fn stop(node: &Node, tree: impl Into<ProcessId>) {
    node.stop(tree, Exit::Shutdown, None).await.unwrap();
}
