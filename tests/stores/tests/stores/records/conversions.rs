//! Durable processes become records, with their keys and their data (U117).

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use throng::{
    durable::{DurableError, MemoryBackend, MigrateError, Store, Stored},
    mirror::{Mirror, Table},
    prelude::*,
    records::{Id, Record, Records},
};

use super::blog::{Author, cause, stop};

/// A key as the generated pages of release 0.1.4 make it.
const KEY: &str = "00c0ffee12345678";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, Table)]
struct Fields {
    title: String,
}

/// The states of the earlier program.
mod earlier {
    use super::*;

    /// What `throng generate record note title` of release 0.1.4 has written.
    #[derive(Clone, Default, Serialize, Deserialize)]
    pub(super) struct Note {
        pub(super) owner: String,
        pub(super) created_at: Option<SystemTime>,
        pub(super) revision: u64,
        pub(super) fields: Fields,
    }

    #[durable("notes")]
    impl Note {
        #[call]
        pub(super) fn save(&mut self, user: String, fields: Fields, ctx: &mut Ctx<Self>) -> Note {
            self.created_at.get_or_insert(ctx.node().clock().system_time());
            self.owner = user;
            self.revision += 1;
            self.fields = fields;
            self.clone()
        }
    }

    #[derive(Default, Serialize, Deserialize)]
    pub(super) struct Slot {
        pub(super) page: Option<Page>,
        pub(super) visits: u64,
    }

    #[durable("pages")]
    impl Slot {
        #[call]
        pub(super) fn set(&mut self, page: Option<Page>) {
            self.page = page;
            self.visits += 1;
        }
    }
}

#[derive(Clone, Serialize, Deserialize, Record, Table)]
#[record("notes")]
struct Note {
    #[record(on_delete = delete)]
    owner: Id<Author>,
    created_at: Option<SystemTime>,
    revision: u64,
    #[table(flatten)]
    fields: Fields,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Record)]
#[record("pages", version = 2, migrate = from_slot)]
struct Page {
    text: String,
}

fn from_slot(_: u32, stored: Stored<'_>) -> Result<Option<Page>, MigrateError> {
    Ok(stored.decode::<earlier::Slot>()?.page)
}

fn open(memory: &MemoryBackend) -> (Node, Store) {
    let node = Node::new("memo");
    (node.clone(), Store::new(&node, memory.clone()))
}

#[tokio::test(start_paused = true)]
async fn u117_a_generated_record_of_release_0_1_4_becomes_a_record_and_back() {
    use earlier::DurableNoteClient;

    let memory = MemoryBackend::new();
    let fields = Fields { title: "Tea".into() };
    let save = async |owner: &str| {
        let (node, store) = open(&memory);
        let notes = Durable::<earlier::Note>::new("notes", &store);
        let tree = node.start(&notes).await.unwrap();
        let saved = notes.via(KEY.into()).save(owner.into(), fields.clone()).await.unwrap();
        stop(&node, tree).await;
        saved
    };
    let start = async || {
        let (node, store) = open(&memory);
        let (authors, notes) = (Records::<Author>::new(&store), Records::<Note>::new(&store));
        let mirror = Mirror::builder("memo", "").records(&notes).build("unused").unwrap();
        let tree = Supervisor::one_for_one("memo").child(&authors).child(&notes).child(&mirror);
        (node.start(tree).await.unwrap(), node, authors, notes, mirror)
    };
    let saved = save("ada").await;

    let (tree, node, authors, notes, mirror) = start().await;
    let (ada, id) = ("ada".parse().unwrap(), KEY.parse().unwrap());
    authors.create_at(ada, Author { name: "Ada".into() }).await.unwrap();
    let note = notes.get(id).await.unwrap();
    assert_eq!((note.owner, note.created_at, note.fields), (ada, saved.created_at, fields.clone()));
    let row = mirror.query::<(String, String)>("SELECT id, title FROM notes", ()).one().await.unwrap();
    assert_eq!(row, (KEY.into(), "Tea".into()));
    stop(&node, tree).await;

    assert_eq!(save("ada").await.revision, 2);
    let (_, _node, authors, notes, _) = start().await;
    authors.erase(ada).await.unwrap();
    assert_eq!(cause(notes.get(id).await.map(drop)), DurableError::NotFound);
}

#[tokio::test(start_paused = true)]
async fn u117_a_state_with_an_optional_field_becomes_a_record_that_exists_if_that_was_set() {
    use earlier::DurableSlotClient;

    let memory = MemoryBackend::new();
    let page = Page { text: "Hello".into() };
    let (node, store) = open(&memory);
    let slots = Durable::<earlier::Slot>::new("pages", &store);
    let tree = node.start(&slots).await.unwrap();
    slots.via("about-us".into()).set(Some(page.clone())).await.unwrap();
    slots.via("emptied".into()).set(None).await.unwrap();
    stop(&node, tree).await;

    let (node, store) = open(&memory);
    let pages = Records::<Page>::new(&store);
    node.start(&pages).await.unwrap();
    let (about, emptied) = ("about-us".parse().unwrap(), "emptied".parse().unwrap());
    for _ in 0..2 {
        assert_eq!(pages.get(about).await.unwrap(), page);
        assert_eq!(cause(pages.get(emptied).await), DurableError::NotFound);
        pages.durable().migrate_all().await.unwrap();
    }
    pages.create_at(emptied, page).await.unwrap();
}

/// What the test of the lock file says about the second type, after the first was recorded.
fn changes<Old: Record, New: Record>() -> (bool, String) {
    fn describe<T: Record>() -> throng_schema::Description {
        let store = Store::in_memory(&Node::new("schema"));
        Records::<T>::new(&store);
        store.schema().description()
    }
    let first = throng_schema::compare(&describe::<Old>(), None).unwrap();
    let second = throng_schema::compare(&describe::<New>(), Some(first.lock_text())).unwrap();
    (second.is_safe(), second.to_string())
}

#[tokio::test]
async fn u52_a_new_field_of_a_record_is_safe_with_a_default_also_after_a_decimal_and_as_a_reference() {
    macro_rules! bill {
        ($module:ident, $($fields:tt)*) => {
            mod $module {
                use super::*;

                #[derive(Clone, Serialize, Deserialize, Record)]
                #[record("bills")]
                pub(super) struct Bill { total: rust_decimal::Decimal, $($fields)* }
            }
        };
    }
    bill!(first,);
    bill!(optional, #[record(on_delete = clear)] payer: Option<Id<Author>>, #[serde(default)] likes: u64);
    bill!(required, likes: u64);

    let (is_safe, text) = changes::<first::Bill, optional::Bill>();
    assert!(is_safe, "{text}");
    let (is_safe, text) = changes::<first::Bill, required::Bill>();
    assert!(!is_safe && text.contains("likes"), "{text}");
}
