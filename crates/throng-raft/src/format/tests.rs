//! `version-1.txt` has one message or reply of each kind, as the first release with a replicated store sends
//! it.

use std::{collections::BTreeMap, fmt::Debug, sync::Arc};

use openraft::EntryPayload;
use throng_durable::{
    Change, FeedPage, KeyRange, Outcome, Revision, SnapshotPage, Space, StoreId, Transaction,
};

use super::*;
use crate::types::{Entry, LogId, Membership, Vote};

const FIXTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/format/version-1.txt");

fn log_id() -> LogId {
    LogId::new(vote().leader_id, 3)
}

fn vote() -> Vote {
    Vote::new_committed(1, 2)
}

fn batch() -> BatchRecord {
    let plain = Space::new("p");
    let feed = Space::with_feed("f");
    let conditions = Transaction::new().require(&plain, "a", None).require(&plain, "b", Some(Revision(4)));
    vec![conditions.require_position(&feed, Revision(5)).put(&plain, "a", "1").remove(&feed, "b")].into()
}

fn change() -> Change {
    Change { key: "k".into(), value: Some("v".into()), revision: Revision(6) }
}

fn page() -> PageRecord {
    SnapshotPage { space: Space::with_feed("f"), changes: vec![change()] }.into()
}

fn standings() -> [Standing; 3] {
    let founding = Founding { store: StoreId(7), members: [("a".into(), 2)].into(), seed: Some("a".into()) };
    let running = Running {
        vote: (1, 2),
        leads: true,
        applied: 4,
        members: (&membership()).into(),
        ..Running::default()
    };
    [Stage::Waiting("w".into()), Stage::Failed("f".into()), Stage::Running(running)].map(|stage| Standing {
        id: 2,
        voters: ["a".into()].into(),
        founding: Some(founding.clone()),
        stage,
        ..Standing::default()
    })
}

fn membership() -> Membership {
    Membership::new(vec![[2].into()], BTreeMap::from([(2, "a".to_owned()), (9, "b".to_owned())])).unwrap()
}

fn proposals() -> [Proposal; 6] {
    let batch = Arc::new(Bytes(encode(&batch())));
    let page = Arc::new(Bytes(encode(&page())));
    let import =
        [Action::BeginImport { now: 8 }, Action::ImportPage(page), Action::EndImport, Action::CancelImport];
    let [begin, page, end, cancel] = import;
    [Action::Commit(batch), Action::Open { now: 8 }, begin, page, end, cancel].map(|action| Proposal {
        session: 1,
        number: 2,
        action,
        knows_shards: false,
    })
}

fn consensus() -> [Consensus; 6] {
    let vote = vote().into();
    let last = Some(log_id().into());
    let payloads = [
        EntryPayload::Blank,
        EntryPayload::Membership(membership()),
        EntryPayload::Normal(proposals()[0].clone()),
    ];
    let entries = payloads.map(|payload| Entry { log_id: log_id(), payload }.into()).into();
    let rows = Rows { table: "t".into(), rows: vec![(Bytes("k".into()), Bytes("v".into()))] };
    [
        Consensus::Append { vote, previous: last, entries, committed: None },
        Consensus::Vote { vote, last, is_trial: true, is_transfer: false },
        Consensus::TransferLeader { vote, to: 9, last },
        Consensus::SnapshotPart { vote, transfer: 1, part: 0, rows },
        Consensus::InstallSnapshot { vote, transfer: 1, parts: 1 },
        Consensus::LogReverted,
    ]
}

fn operations() -> Vec<Operation> {
    let space = || (&Space::new("p")).into();
    let queries = [
        Query::Check(batch()),
        Query::Get { space: space(), key: Bytes("k".into()) },
        Query::Scan { space: space(), range: KeyRange::prefix("k").into(), limit: 1 },
        Query::Scan { space: space(), range: KeyRange::prefix("").after("k").into(), limit: 1 },
        Query::Feeds { feeds: vec![(Space::with_feed("f"), Revision(1)).into()], limit: 2 },
        Query::Check(vec![Transaction::new().purge(&Space::with_feed("f"), Revision(3))].into()),
    ];
    let exports =
        [Operation::BeginExport, Operation::NextPage { export: 1 }, Operation::EndExport { export: 1 }];
    let others = exports.into_iter().chain([Operation::SetVoters(["a".into()].into())]);
    proposals()
        .map(Operation::Propose)
        .into_iter()
        .chain(queries.map(Operation::Read))
        .chain(others)
        .collect()
}

fn messages() -> Vec<Message> {
    let store = StoreId(7);
    let to = 2;
    let consensus = consensus().map(|request| Message::Consensus { store, to, request });
    let operations = operations().into_iter().map(|request| Message::Operation {
        store,
        to,
        request,
        knows_shards: false,
    });
    standings()
        .map(Message::Standing)
        .into_iter()
        .chain(consensus)
        .chain(operations)
        .chain([Message::Announcement { name: "f".into(), position: 7 }])
        .collect()
}

fn replies() -> Vec<Reply> {
    let vote = vote().into();
    let last = Some(log_id().into());
    let outcomes = || vec![Outcome::Applied(vec![Revision(1)]).into(), Outcome::Conflict.into()];
    let appended = [
        AppendResult::Success,
        AppendResult::Partial(last),
        AppendResult::Conflict,
        AppendResult::HigherVote(vote),
    ];
    let refusals = [Refusal::Closed, Refusal::NotEmpty, Refusal::ImportEnded, Refusal::Overtaken];
    let applied =
        refusals.map(Applied::Refused).into_iter().chain([Applied::Done, Applied::Committed(outcomes())]);
    let others = [
        Reply::Done,
        Reply::Voted { vote, is_granted: true, last },
        Reply::Installed { vote },
        Reply::Outcomes(outcomes()),
        Reply::Changes(vec![change().into()]),
        Reply::Feeds(vec![
            FeedPage { head: Revision(7), purged: Revision(2), changes: vec![change()] }.into(),
        ]),
        Reply::Export(1),
        Reply::Page(Some(page())),
        Reply::Page(None),
        Reply::Pending,
        Reply::Blocked("b".into()),
        Reply::Unavailable("u".into()),
        Reply::Unconfirmed("u".into()),
        Reply::Invalid("i".into()),
    ];
    appended.map(Reply::Appended).into_iter().chain(applied.map(Reply::Applied)).chain(others).collect()
}

/// Also checks that each value is decoded again.
fn lines<T: Serialize + DeserializeOwned + PartialEq + Debug>(values: Vec<T>) -> String {
    let line = |value: T| {
        let bytes = encode_message(&value);
        assert_eq!(decode_message::<T>(&bytes), Ok(value));
        format!("{}\n", bytes.escape_ascii())
    };
    values.into_iter().map(line).collect()
}

/// With `UPDATE=1` it writes the fixture, if that is missing.
#[test]
fn u28_the_messages_of_version_1_keep_their_bytes() {
    let text = lines(messages()) + &lines(replies());
    if std::env::var_os("UPDATE").is_some() && !std::fs::exists(FIXTURE).unwrap() {
        std::fs::write(FIXTURE, &text).unwrap();
    }
    assert_eq!(text, std::fs::read_to_string(FIXTURE).unwrap());
}

#[test]
fn k39_polls_keep_their_bytes() {
    let changed = [&b"\x01\x81\xa7Changed"[..], &encode(&Standing::default())].concat();
    let cases: [(Poll, &[u8]); 4] = [
        (Poll::Ask(None), b"\x01\x81\xa3Ask\xc0"),
        (Poll::Ask(Some(7)), b"\x01\x81\xa3Ask\x07"),
        (Poll::Same(Progress(2, 3)), b"\x01\x81\xa4Same\x92\x02\x03"),
        (Poll::Changed(Box::default()), &changed),
    ];
    for (poll, bytes) in cases {
        assert_eq!(encode_message(&poll), bytes);
        assert_eq!(decode_message(bytes), Ok(poll));
    }
}

#[test]
fn z4_the_messages_of_shards_keep_their_bytes() {
    let proposal = Proposal { session: 1, number: 2, action: Action::RequireShards, knows_shards: true };
    let bytes = b"\x84\xa7session\x01\xa6number\x02\xa6action\xadRequireShards\xacknows_shards\xc3";
    assert_eq!(encode(&proposal), bytes);
    assert_eq!(encode(&(Operation::IsShard, Reply::IsShard(true))), b"\x92\xa7IsShard\x81\xa7IsShard\xc3");
    assert_eq!(encode(&Refusal::LockedOut), b"\xa9LockedOut");
    assert_eq!(encode_shard_message(&Message::AskShards), b"\x02\xa9AskShards");
    assert_eq!(decode_message(b"\x02\xa9AskShards"), Ok(Message::AskShards));
    let request = Operation::BeginExport;
    let export = Message::Operation { store: StoreId(7), to: 2, request, knows_shards: true };
    assert!(encode(&export).ends_with(b"\xacknows_shards\xc3"));
    assert!(decode::<Running>(b"\x81\xafrequires_shards\xc3").unwrap().requires_shards);
    let seed = decode::<Standing>(b"\x81\xaaseed_shard\xd9\x2000000000000000000000000000000007");
    assert_eq!(seed.unwrap().seed_shard, Some(StoreId(7)));
}

#[test]
fn u81_the_messages_of_increments_and_journals_keep_their_bytes() {
    use throng_durable::__private::{JournalSpace, LogPosition};

    let position = LogPosition { origin: 1, index: 2 };
    let at = b"\x82\xa6origin\x01\xa5index\x02";
    let expect = |encoded: Vec<u8>, parts: &[&[u8]]| assert_eq!(encoded, parts.concat());
    expect(encode(&Operation::BeginExportSince(Some(position))), &[b"\x81\xb0BeginExportSince", at]);
    expect(encode(&Reply::ExportSince(Some((7, Some(position))))), &[b"\x81\xabExportSince\x92\x07", at]);
    expect(encode(&Operation::ReadJournal(Some(position))), &[b"\x81\xabReadJournal", at]);
    let keys = Some(vec![(JournalSpace::Items, Bytes(vec![9]))]);
    expect(
        encode(&Reply::Journal { keys, position, has_more: true }),
        &[b"\x81\xa7Journal\x83\xa4keys\x91\x92\xa5Items\xc4\x01\x09\xa8position", at, b"\xa8has_more\xc3"],
    );
}

#[test]
fn k7_damaged_messages_and_those_of_a_later_version_are_refused_without_a_panic() {
    assert!(decode_message::<Message>(&[SHARD_VERSION + 1, 0]).unwrap_err().contains("another release"));
    assert!(decode_message::<Message>(&[&[VERSION][..], &[0x91; 10_000]].concat()).is_err());
    for bytes in messages().iter().map(encode_message) {
        for at in 0..bytes.len() {
            assert!(decode_message::<Message>(&bytes[..at]).is_err());
            let _ = decode_message::<Message>(&[&bytes[..at], &[0xdd], &bytes[at + 1..]].concat());
        }
    }
}
