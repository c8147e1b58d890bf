//! A record exists only after it was created, and has an id (U117, U118).

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::try_join_all;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use throng::{
    durable::{DurableError, MemoryBackend, Store},
    prelude::*,
    records::{FieldError, Id, Record, Records},
    web::HttpError,
};
use throng_test::advance;

use super::blog::{Article, Author, Blog, DurableArticleClient, article, cause};

#[tokio::test(start_paused = true)]
async fn u117_a_call_to_a_missing_or_deleted_record_is_not_found_and_stores_nothing() {
    let blog = Blog::in_memory().await;
    let ada = blog.author("Ada").await;
    let deleted = blog.articles.create(article(ada)).await.unwrap();
    blog.articles.delete(deleted).await.unwrap();
    let erased = blog.articles.create(article(ada)).await.unwrap();
    blog.articles.erase(erased).await.unwrap();

    for id in [blog.articles.new_id(), deleted, erased] {
        assert_eq!(cause(blog.articles.get(id).await), DurableError::NotFound);
        assert_eq!(cause(blog.articles.delete(id).await), DurableError::NotFound);
        let error = blog.articles.via(id).review(ada).idempotency_key("1").await.unwrap_err();
        assert_eq!(HttpError::from(error).status(), 404);
        assert_eq!(blog.articles.via(id).favour(ada).optional().await.unwrap(), None);
        assert_eq!(blog.articles.watch(id).next().await, Some(Ok(None)));
    }
    assert_eq!((blog.all_articles().await, blog.count("throng.items").await), (Vec::new(), 0));
}

#[tokio::test(start_paused = true)]
async fn u117_a_late_cast_or_post_does_not_bring_a_record_back_and_is_not_retried() {
    let blog = Blog::in_memory().await;
    let ada = blog.author("Ada").await;
    let sender = blog.articles.create(article(ada)).await.unwrap();
    let gone = blog.articles.create(article(ada)).await.unwrap();
    blog.articles.via(sender).view_in_an_hour(gone).await.unwrap();
    blog.articles.via(gone).view_in_an_hour(sender).await.unwrap();
    blog.articles.via(gone).withdraw(true).await.unwrap().unwrap();
    blog.articles.via(gone).view().unwrap();

    advance(Duration::from_hours(2)).await;
    blog.until_quiet().await;
    let left = Vec::from_iter(blog.all_articles().await.into_iter().map(|(id, left)| (id, left.views)));
    assert_eq!((left, blog.count("throng.failing").await), (vec![(sender, 0)], 0));
}

#[tokio::test(start_paused = true)]
async fn u117_a_method_without_self_creates_its_record_once_and_an_err_changes_nothing() {
    let blog = Blog::in_memory().await;
    let ada = blog.author("Ada").await;
    let id = blog.articles.new_id();
    let new = blog.articles.via(id);
    assert_eq!(new.write(ada, String::new()).await.unwrap(), Err("it needs a slug".into()));
    assert_eq!(cause(blog.articles.get(id).await), DurableError::NotFound);

    assert_eq!(new.write(ada, "first".into()).await.unwrap(), Ok(()));
    assert_eq!(cause(new.write(ada, "second".into()).await), DurableError::AlreadyExists);
    assert_eq!(blog.articles.create_at(id, article(ada)).unless_exists().await.unwrap(), None);
    new.view().unwrap();
    // This node lacks the new defaults.
    assert_eq!(new.withdraw(false).await.unwrap(), Err(()));
    let stored = blog.articles.get(id).await.unwrap();
    assert_eq!((stored.slug.as_deref(), stored.views), (Some("first"), 1));
    assert!(stored.created_at > Timestamp::UNIX_EPOCH);
}

#[tokio::test(start_paused = true)]
async fn u117_a_repeated_create_makes_one_record_also_on_another_node_and_after_its_erasure() {
    let memory = MemoryBackend::new();
    let (blog, other) = (Blog::on(&memory).await, Blog::on(&memory).await);
    let ada = blog.author("Ada").await;
    let create = |blog: &Blog, second| {
        let created_at = Timestamp::from_second(second).unwrap();
        blog.articles.create(Article { created_at, ..article(ada) }).idempotency_key("click").into_future()
    };
    let ids = try_join_all([create(&blog, 1), create(&other, 2), create(&blog, 3)]).await.unwrap();
    assert_eq!((BTreeSet::from_iter(&ids).len(), blog.all_articles().await.len()), (1, 1));

    let different = blog.articles.create(Article { views: 1, ..article(ada) }).idempotency_key("click");
    assert!(different.await.unwrap_err().to_string().contains("\"click\" has already created a record"));

    blog.articles.delete(ids[0]).await.unwrap();
    assert_eq!(create(&blog, 4).await.unwrap(), ids[0]);
    blog.articles.erase(ids[0]).await.unwrap();
    assert_eq!(create(&blog, 5).await.unwrap(), ids[0]);
    assert_eq!(blog.all_articles().await, []);

    advance(Duration::from_hours(26)).await;
    assert_eq!(blog.count("throng.replies").await, 0);
}

#[tokio::test(start_paused = true)]
async fn u117_a_taken_value_is_an_error_of_its_field_and_leaves_the_idempotency_key_free() {
    let blog = Blog::in_memory().await;
    let ada = blog.author("Ada").await;
    let create = |name: &str| blog.authors.create(Author { name: name.into() }).idempotency_key("form");
    let error = create("Ada").await.unwrap_err();
    assert_eq!(FieldError::of_call(&error).unwrap().field, "name");
    let response = HttpError::from(error);
    assert_eq!((response.status().as_u16(), &*response.to_string()), (409, "name: This is already taken."));
    let bob = create("Bob").await.unwrap();
    assert_eq!(blog.authors.find(&Author::BY_NAME, "Bob").await.unwrap(), Some(bob));

    let with_slug = |author| Article { slug: Some("hello".into()), ..article(author) };
    let first = blog.articles.create(with_slug(ada)).await.unwrap();
    for record in [with_slug(bob), article(ada), article(ada)] {
        blog.articles.create(record).await.unwrap();
    }
    let error = blog.articles.create(with_slug(ada)).await.unwrap_err();
    assert_eq!(FieldError::of_call(&error).unwrap().field, "slug");
    assert_eq!(blog.articles.find(&Article::BY_AUTHOR_SLUG, (ada, "hello")).await.unwrap(), Some(first));
    blog.articles.delete(first).await.unwrap();
    blog.articles.create(with_slug(ada)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u117_a_sharded_record_with_a_unique_field_does_not_start() {
    #[derive(Clone, Serialize, Deserialize, Record)]
    #[record("users", configure = Durable::sharded)]
    struct User {
        #[record(unique)]
        email: String,
    }

    let node = Node::new("blog");
    let users = Records::<User>::new(&Store::in_memory(&node));
    let error = node.start(&users).await.unwrap_err().to_string();
    assert!(error.contains("sharded") && error.contains("unique:email"), "{error}");
}

#[test]
fn u118_ids_rise_and_repeat_in_each_run_of_a_paused_test() {
    let run = |is_paused| {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().start_paused(is_paused).build();
        runtime.unwrap().block_on(async {
            let mut ids = Vec::new();
            for _ in 0..2 {
                let records = Records::<Author>::new(&Store::in_memory(&Node::new("restarted")));
                ids.extend((0..1_000).map(|_| records.new_id()));
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
            ids
        })
    };
    let (paused, real) = (run(true), run(false));
    assert_eq!(paused, run(true));
    for ids in [paused, real] {
        assert!(ids.is_sorted_by(|one, next| one < next && one.as_str() < next.as_str()));
        assert!(ids.iter().all(|id| uuid::Uuid::parse_str(id.as_str()).unwrap().get_version_num() == 7));
        assert_eq!(BTreeSet::from_iter(ids.iter().map(|id| &id.as_str()[19..])).len(), ids.len());
    }
}

#[test]
fn u118_an_id_is_plain_text_that_is_safe_in_a_url() {
    let id: Id<Author> = serde_json::from_str("\"00ff_A-z\"").unwrap();
    assert_eq!(serde_json::to_string(&id).unwrap(), "\"00ff_A-z\"");
    for text in ["", "a/b", "..", "a b", "a\"", "ü", "a\0", &"a".repeat(48)] {
        assert!(text.parse::<Id<Author>>().is_err(), "{text:?}");
    }
}
