//! What refers to a record goes or is cleared with it (U119, U120).

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::{join_all, try_join_all};
use serde::{Deserialize, Serialize};
use throng::{
    durable::{DurableError, MemoryBackend, Store, inspect},
    prelude::*,
    records::{FieldError, Id, Record, Records},
    web::HttpError,
};
use throng_test::advance;
use throng_test_support::{
    HANG,
    backend::{Link, Operation},
};

use super::blog::{Article, Author, Blog, Comment, DurableArticleClient, article, cause, stop};
use crate::site::{Kind, Site};

on_back_ends!([memory, one_voter, postgres]: u120_no_reference_that_races_a_deletion_outlives_its_target);

/// Ada has an article, and has reviewed, read, commented and favoured that of Bob.
async fn entangle(blog: &Blog) -> (Id<Author>, Id<Author>, Id<Article>) {
    let (ada, bob) = (blog.author("Ada").await, blog.author("Bob").await);
    let own = blog.articles.create(Article { reviewer: Some(ada), ..article(ada) }).await.unwrap();
    blog.articles.create(Article { follows: Some(own), ..article(bob) }).await.unwrap();
    let readers = BTreeSet::from([ada, bob]);
    let other = blog.articles.create(Article { reviewer: Some(ada), readers, ..article(bob) }).await.unwrap();
    for id in [own, other] {
        let process = blog.articles.via(id);
        for (number, author) in [(1, ada), (2, bob)] {
            process
                .comment(number, Comment { author, mentions: vec![ada, bob], text: "Hi".into() })
                .await
                .unwrap();
            process.favour(author).await.unwrap();
        }
    }
    blog.until_quiet().await;
    (ada, bob, other)
}

async fn assert_only_bob_is_left(blog: &Blog, bob: Id<Author>, other: Id<Article>) {
    let [(id, left)] = blog.all_articles().await.try_into().unwrap();
    assert_eq!((id, left.reviewer, left.readers), (other, None, BTreeSet::from([bob])));
    let comment = Comment { author: bob, mentions: vec![bob], text: "Hi".into() };
    assert_eq!(blog.articles.via(other).items().await.unwrap(), (vec![comment], vec![bob]));
    assert_eq!(blog.count("throng.items").await, 2);
}

#[tokio::test(start_paused = true)]
async fn u120_a_deletion_deletes_or_clears_each_kind_of_reference() {
    let blog = Blog::in_memory().await;
    let (ada, bob, other) = entangle(&blog).await;
    blog.authors.delete(ada).await.unwrap();
    blog.until_quiet().await;
    assert_only_bob_is_left(&blog, bob, other).await;
}

#[tokio::test(start_paused = true)]
async fn u120_an_erasure_returns_when_its_dependants_are_erased() {
    let blog = Blog::in_memory().await;
    let (ada, bob, other) = entangle(&blog).await;
    let mut last = blog.articles.create(article(ada)).await.unwrap();
    for _ in 0..200 {
        last = blog.articles.create(Article { follows: Some(last), ..article(bob) }).await.unwrap();
    }
    blog.articles.via(last).review(bob).idempotency_key("personal").await.unwrap();

    blog.authors.erase(ada).await.unwrap();
    assert_only_bob_is_left(&blog, bob, other).await;
    assert_eq!(blog.count("throng.replies").await, 0);
}

#[tokio::test(start_paused = true)]
async fn u120_a_node_that_lacks_the_referring_records_leaves_the_task_to_one_that_has_them() {
    let memory = MemoryBackend::new();
    let blog = Blog::on(&memory).await;
    let (ada, bob, other) = entangle(&blog).await;
    blog.stop().await;

    let node = Node::new("earlier");
    let authors = Records::<Author>::new(&Store::new(&node, memory.clone()));
    let tree = node.start(&authors).await.unwrap();
    authors.delete(ada).await.unwrap();
    advance(Duration::from_secs(300)).await;
    assert!(authors.erase(ada).await.unwrap_err().to_string().contains("that this program lacks"));
    stop(&node, tree).await;

    let blog = Blog::on(&memory).await;
    blog.until_quiet().await;
    assert_only_bob_is_left(&blog, bob, other).await;
}

#[tokio::test(start_paused = true)]
async fn u120_a_deletion_during_a_rollback_is_followed_after_the_next_deploy() {
    #[derive(Clone, Serialize, Deserialize, Record)]
    #[record("articles")]
    struct EarlierArticle {
        views: u64,
    }

    let memory = MemoryBackend::new();
    let blog = Blog::on(&memory).await;
    let (ada, bob, other) = entangle(&blog).await;
    blog.stop().await;

    let node = Node::new("earlier");
    let store = Store::new(&node, memory.clone());
    let (authors, articles) = (Records::<Author>::new(&store), Records::<EarlierArticle>::new(&store));
    let tree = node.start(Supervisor::one_for_one("blog").child(&authors).child(&articles)).await.unwrap();
    authors.delete(ada).await.unwrap();
    advance(Duration::from_secs(300)).await;
    stop(&node, tree).await;

    let blog = Blog::on(&memory).await;
    blog.until_quiet().await;
    assert_only_bob_is_left(&blog, bob, other).await;
}

#[tokio::test(start_paused = true)]
async fn u120_an_erasure_in_a_stopped_store_is_followed_after_the_start() {
    let memory = MemoryBackend::new();
    let blog = Blog::on(&memory).await;
    let (ada, bob, other) = entangle(&blog).await;
    blog.stop().await;

    let command = Store::new(&Node::new("command"), memory.clone());
    inspect::erase(&command, "authors", &format!("\"{ada}\""), false).await.unwrap();
    let blog = Blog::on(&memory).await;
    blog.until_quiet().await;
    assert_only_bob_is_left(&blog, bob, other).await;
}

#[tokio::test(start_paused = true)]
async fn u120_a_new_record_with_an_earlier_key_gets_no_earlier_dependants_and_keeps_its_own() {
    let blog = Blog::in_memory().await;
    let ada = blog.author("Ada").await;
    try_join_all((0..300).map(|_| blog.articles.create(article(ada)).into_future())).await.unwrap();
    blog.authors.delete(ada).await.unwrap();
    blog.authors.create_at(ada, Author { name: "Ada".into() }).await.unwrap();
    let new = blog.articles.create(article(ada)).await.unwrap();

    blog.until_quiet().await;
    assert_eq!(Vec::from_iter(blog.all_articles().await.into_iter().map(|(id, _)| id)), [new]);
}

#[tokio::test(start_paused = true)]
async fn u120_a_deletion_reaches_more_items_than_one_handler_can_write() {
    let blog = Blog::in_memory().await;
    let (ada, bob) = (blog.author("Ada").await, blog.author("Bob").await);
    let process = blog.articles.via(blog.articles.create(article(bob)).await.unwrap());
    for number in 0..30 {
        let comment = Comment { author: bob, mentions: vec![ada], text: "x".repeat(100_000) };
        process.comment(number, comment).await.unwrap();
    }
    blog.authors.erase(ada).await.unwrap();
    let (comments, _) = process.items().await.unwrap();
    assert!(!comments.is_empty() && comments.iter().all(|comment| comment.mentions.is_empty()));
    assert_eq!(blog.count("throng.cleanup").await, 0);
}

#[tokio::test(start_paused = true)]
async fn u119_a_call_that_refers_to_a_missing_record_changes_nothing() {
    let blog = Blog::in_memory().await;
    let (ada, missing_author) = (blog.author("Ada").await, blog.authors.new_id());
    let error = blog.articles.create(article(missing_author)).await.unwrap_err();
    assert_eq!(FieldError::of_call(&error).unwrap().field, "author");
    assert_eq!(HttpError::from(error).status(), 422);

    let id = blog.articles.create(article(ada)).await.unwrap();
    let process = blog.articles.via(id);
    let missing = |field: &str| DurableError::MissingTarget { field: field.into() };
    assert_eq!(cause(process.review(missing_author).idempotency_key("1").await), missing("reviewer"));
    assert_eq!(cause(process.favour(missing_author).await), missing("favourites"));
    let comment = Comment { author: ada, mentions: vec![ada, missing_author], text: String::new() };
    assert_eq!(cause(process.comment(1, comment).await), missing("mentions"));
    assert_eq!(process.items().await.unwrap(), (Vec::new(), Vec::new()));

    process.review(ada).idempotency_key("1").await.unwrap();
    let [(_, stored)] = blog.all_articles().await.try_into().unwrap();
    assert_eq!((stored.reviewer, stored.views), (Some(ada), 1));
}

#[tokio::test(start_paused = true)]
async fn u119_a_commit_has_a_message_only_if_a_target_has_changed_since_it_was_read() {
    let node = Node::new("blog");
    let (link, store) = Link::to(&Store::in_memory(&node), &node);
    let blog = Blog::start(&store).await;
    let (ada, bob) = (blog.author("Ada").await, blog.author("Bob").await);
    let id = blog.articles.create(article(bob)).await.unwrap();
    blog.articles.via(id).favour(bob).await.unwrap();
    assert_eq!(link.operations(Operation::Write, "throng.messages"), 0);

    // Ada and her cascade go between the read of the target and the commit.
    let read = link.hold(Operation::Get, "throng.processes");
    let review = blog.articles.via(id).review(ada).timeout(HANG).send();
    let read = read.await;
    blog.authors.delete(ada).await.unwrap();
    blog.until_quiet().await;
    drop(read);
    review.await.unwrap();
    blog.until_quiet().await;
    assert!(link.operations(Operation::Write, "throng.messages") > 0);
    let [(_, stored)] = blog.all_articles().await.try_into().unwrap();
    assert_eq!((stored.reviewer, stored.views), (None, 1));
}

#[tokio::test(start_paused = true)]
async fn u119_a_reference_that_a_timer_makes_after_the_deletion_is_followed_too() {
    let blog = Blog::in_memory().await;
    let (ada, bob) = (blog.author("Ada").await, blog.author("Bob").await);
    let id = blog.articles.create(article(bob)).await.unwrap();
    blog.articles.via(id).hand_over_in_an_hour(ada).await.unwrap();
    blog.authors.delete(ada).await.unwrap();

    advance(Duration::from_hours(2)).await;
    blog.until_quiet().await;
    assert_eq!(blog.all_articles().await, []);
}

async fn u120_no_reference_that_races_a_deletion_outlives_its_target(kind: Kind) {
    let site = Site::new(kind).await;
    let blog = Blog::start(&site.stores[0]).await;
    let bob = blog.author("Bob").await;
    let kept = blog.articles.create(article(bob)).timeout(HANG).await.unwrap();
    for round in 0..10 {
        let ada = blog.author(&format!("Ada {round}")).await;
        let moved = blog.articles.create(article(ada)).timeout(HANG).await.unwrap();
        blog.articles.via(moved).hand_over(bob).unwrap();
        blog.articles.via(moved).sync().await.unwrap();
        let creations = (0..8).map(|_| blog.articles.create(article(ada)).timeout(HANG).into_future());
        let favour = blog.articles.via(kept).favour(ada).timeout(HANG);
        let (_, _, deleted) =
            tokio::join!(join_all(creations), favour, blog.authors.delete(ada).timeout(HANG));
        deleted.unwrap();
    }
    blog.until_quiet().await;
    let authors = Vec::from_iter(blog.all_articles().await.into_iter().map(|(_, left)| left.author));
    assert_eq!(authors, [bob; 11]);
    assert_eq!(blog.articles.via(kept).items().await.unwrap().1, []);
}
