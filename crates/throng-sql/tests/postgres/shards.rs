//! Shards over two databases, and the guide's steps for moving a slot (Q4).

use sqlx::AssertSqlSafe;
use throng_runtime::Node;
use throng_sql::{Database, Shards};
use throng_test_support::Postgres;

use crate::{builder, execute, number};

async fn insert(shards: &Shards, customer: &str) -> sqlx::Result<()> {
    let query = sqlx::query("INSERT INTO carts VALUES ($1, $2)")
        .bind(customer)
        .bind(Shards::slot_of(customer) as i16);
    query.execute(&mut *shards.database_for(customer).write().await?).await.map(drop)
}

async fn rows_of(shards: &Shards, customer: &str) -> i64 {
    let query = sqlx::query_scalar("SELECT count(*) FROM carts WHERE customer = $1").bind(customer);
    query.fetch_one(&mut *shards.database_for(customer).read().await.unwrap()).await.unwrap()
}

/// The blocks of SQL in the guide's section.
fn guide_steps() -> Vec<&'static str> {
    let (_, section) =
        include_str!("../../../../docs/reference/databases.md").split_once("### Moving a slot").unwrap();
    let section = section.split("\n## ").next().unwrap();
    section.split("```sql").skip(1).map(|block| block.split_once("```").unwrap().0).collect()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn q4_keys_are_found_in_their_shard_also_after_a_slot_has_moved() {
    let (server, node) = (Postgres::start().await, Node::new("test"));
    server.execute("CREATE DATABASE second").await;
    let open = async |url: String| -> Database { builder(url).open(&node).await.unwrap() };
    let (first, second) =
        (open(server.url()).await, open(server.url().replace("/postgres?", "/second?")).await);
    let before = Shards::new([(512..1024, second.clone()), (0..512, first.clone())]).unwrap();
    for db in before.databases() {
        execute(db, "CREATE TABLE carts (customer text, slot int2)").await;
    }
    let customers = Vec::from_iter(
        (0..)
            .map(|number| format!("customer {number}"))
            .filter(|key| (510..514).contains(&Shards::slot_of(key)))
            .take(40),
    );
    for customer in &customers {
        insert(&before, customer).await.unwrap();
    }
    assert_eq!(number(&first, "SELECT max(slot)::int8 FROM carts").await, 511);
    assert_eq!(number(&second, "SELECT min(slot)::int8 FROM carts").await, 512);

    let [freeze, delete] = guide_steps()[..] else { panic!("the guide has other steps") };
    let moved = customers.iter().find(|key| Shards::slot_of(key) == 511).unwrap();
    execute(&first, freeze).await;
    assert!(insert(&before, moved).await.unwrap_err().to_string().contains("slot 511 has moved"));
    let mut old = first.write().await.unwrap();
    sqlx::query("DELETE FROM carts WHERE slot = 511").execute(&mut *old).await.unwrap_err();
    let rows: Vec<String> =
        sqlx::query_scalar("SELECT customer FROM carts WHERE slot = 511").fetch_all(&mut *old).await.unwrap();
    let after =
        Shards::new([(0..511, first.clone()), (511..512, second.clone()), (512..1024, second)]).unwrap();
    for customer in rows {
        insert(&after, &customer).await.unwrap();
    }
    sqlx::Executor::execute(&mut *old, AssertSqlSafe(delete)).await.unwrap();
    assert_eq!((after.databases().count(), rows_of(&before, moved).await), (2, 0));
    insert(&before, moved).await.unwrap_err();
    for customer in &customers {
        assert_eq!(rows_of(&after, customer).await, 1);
    }
}
