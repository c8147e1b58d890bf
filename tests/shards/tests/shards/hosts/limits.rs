//! What a sharded `Durable` gives up, and the way back (Z10).

use throng::{
    durable::DurableHost,
    queries::{AnyIndex, Index},
    store::inspect,
};

use super::{bank::Host, wallet::Wallet, *};

const ADVICE: &str = "post to a process that is not sharded";
const NUMBERS: Index<Member, u32> = Index::new("numbers", |number: &u32| vec![(*number, ())]).unique();

struct Member(u32);

impl GenServer for Member {
    type Args = u32;

    async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Member(ctx.load().await?))
    }
}

impl Persist for Member {
    type State = u32;
    const INDEXES: &[&dyn AnyIndex<Self>] = &[&NUMBERS];

    fn state(&self) -> &u32 {
        &self.0
    }
}

#[server(durable = "test.member")]
impl Member {
    #[call]
    fn set_number(&mut self, number: u32) {
        self.0 = number;
    }
}

fn members(host: &Host) -> Durable<Wallet, u32> {
    bank::durable("members", &host.store, &host.env)
}

/// Runs one version of the program for the time of a task.
async fn during<F: IntoFuture>(
    host: &Host,
    program: impl throng::IntoChild<Server = DurableHost>,
    task: F,
) -> F::Output {
    let process = host.node.start(program).await.unwrap();
    sleep(SECOND).await;
    let output = task.await;
    host.node.stop(process, Exit::Shutdown, None).await.unwrap();
    output
}

async fn would_move(host: &Host) -> bool {
    let plan = host.store.sharding().unwrap().plan(&RebalanceOptions::default()).await.unwrap();
    plan.iter().any(|planned| planned.durable == "members")
}

#[tokio::test(start_paused = true)]
async fn z10_tables_unique_indexes_and_exclusive_are_refused_even_on_a_plain_store() {
    let mut bank = Bank::empty();
    bank.start_node("a", &[]).await;
    let host = &bank.hosts[0];
    for step in [Put(1), Remove(1), Transact] {
        assert_says(host.wallets.via(1).run(vec![Add(1), step]).await.unwrap_err(), ADVICE);
    }
    assert_eq!(bank.run(1, [PostToTill(1, vec![Add(5), Put(1)])]).await, 0);
    eventually("the advice works", || host.env.table.get(&1) == Some(5)).await;

    assert_says(host.node.start(&members(host).sharded().exclusive()).await.unwrap_err(), ADVICE);
    let error = host.node.start(&Durable::<Member>::new("members", &host.store).sharded()).await.unwrap_err();
    assert_says(&error, "unique index \"numbers\"; use a process keyed by the value");
    assert_says(&error, ADVICE);
}

#[tokio::test(start_paused = true)]
async fn z10_a_rollback_before_the_first_move_of_a_durable_lifts_its_limits_and_keeps_it_at_the_home() {
    let bank = Bank::spread().await;
    let host = &bank.hosts[0];
    assert!(during(host, &members(host).sharded(), would_move(host)).await);
    let previous = members(host).exclusive();
    during(host, &previous, previous.via(1).run(vec![Put(1)])).await.unwrap();
    assert!(!would_move(host).await);
}

#[tokio::test(start_paused = true)]
async fn z10_after_a_move_the_limits_also_apply_to_a_program_without_sharded() {
    let bank = Bank::at_home().await;
    let host = &bank.hosts[0];
    during(host, &members(host).sharded(), bank.rebalance(RebalanceOptions::default())).await;
    for key in SHARDS.map(|shard| bank.key_on(shard)) {
        let previous = members(host);
        assert_eq!(during(host, &previous, previous.via(key).run(vec![Add(1)])).await.unwrap(), 1);
        assert_says(during(host, &previous, previous.via(key).run(vec![Put(1)])).await.unwrap_err(), ADVICE);
        let exclusive = previous.exclusive();
        assert_says(during(host, &exclusive, exclusive.via(key).run(vec![])).await.unwrap_err(), ADVICE);
        let unique = Durable::<Member>::new("members", &host.store);
        assert_says(during(host, &unique, unique.via(key).set_number(1)).await.unwrap_err(), ADVICE);
    }
}

#[tokio::test(start_paused = true)]
async fn z10_a_durable_serves_at_the_home_until_its_former_unique_index_is_pruned() {
    let bank = Bank::at_home().await;
    let host = &bank.hosts[0];
    let unique = Durable::<Member>::new("members", &host.store);
    during(host, &unique, unique.via(1).set_number(7)).await.unwrap();
    let sharded = members(host).sharded().distributed(host.node.cluster());
    host.node.start(&sharded).await.unwrap();
    assert_eq!(sharded.via(1).run(vec![Add(1)]).await.unwrap(), 8);
    assert!(!would_move(host).await);
    let table = throng::status::read().into_iter().find(|table| table.name == "durable").unwrap();
    assert_says(format!("{:?}", table.rows), "`throng store reindex members --prune`");

    assert_eq!(inspect::prune_indexes(&host.store, "members", drop).await.unwrap(), ["numbers"]);
    sleep(2 * SECOND).await;
    assert!(would_move(host).await);
}
