//! The groups of `pg`.

use throng_test_support::eventually;

use crate::cluster::pair;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e23_members_join_and_leave_on_both_sides() {
    let (_cluster, mut shop, throng) = pair().await;
    shop.run(r#"{:ok, scope} = :pg.start(:pg); :pg.join("theirs", self()); member = GenServer.call(stock, :another)"#).await;
    let pg = throng.erlang.pg("pg");
    eventually("the first member is known", || pg.members("theirs").len() == 1).await;
    shop.run(r#":pg.join("theirs", [self(), self()]); for _ <- 1..3, do: GenServer.call(member, {:join, {"room", 1}})"#).await;
    eventually("each join counts", || pg.members("theirs").len() == 3).await;
    assert!(pg.leave(("room", 1), &pg.members(("room", 1))[0]));
    assert!(pg.join("ours", &pg.members("theirs")[0]).is_err());
    shop.until(r#":pg.get_members({"room", 1}) == [member, member]"#, "true").await;
    shop.run(r#"Process.exit(member, :kill); for _ <- 1..3, do: :pg.leave("theirs", self())"#).await;
    eventually("all have left", || pg.groups().is_empty()).await;
    // OTP 29 still lists a group whose last member was on another node.
    shop.until(
        "{Enum.flat_map(:pg.which_groups(), &:pg.get_members/1), Process.alive?(scope)}",
        "{[], true}",
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Elixir"]
async fn e24_a_scope_that_starts_late_or_restarts_is_found() {
    let (_cluster, mut shop, throng) = pair().await;
    shop.run(r#"GenServer.call(stock, {:join, "ours"})"#).await;
    let pg = throng.erlang.pg("pg");
    for _ in 0..2 {
        shop.run(r#"{:ok, scope} = :pg.start(:pg); :pg.join("theirs", self())"#).await;
        shop.until(r#"length(:pg.get_members("ours"))"#, "1").await;
        eventually("their member is known", || pg.members("theirs").len() == 1).await;
        shop.run("GenServer.stop(scope)").await;
        eventually("their member is forgotten", || pg.members("theirs").is_empty()).await;
    }
}
