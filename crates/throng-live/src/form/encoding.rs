//! A form as serde sees it: `{"$value": text}` in an event, and with its record in a kept state.
//!
//! Version 2 of a kept form adds the members `record` and `edits`, which release 0.1.3 ignores. An event
//! has neither: a page may neither read a record nor bring one.

use std::{any::type_name, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::DeserializeOwned, ser::SerializeMap};

use super::{
    Form, Validate,
    record::Record,
    rendered,
    texts::{Edits, Origin, Texts},
};

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a form")]
enum Encoded {
    Bare(String),
    Wrapped {
        // `deserialize_with` makes the key required, so that not every map is a form.
        #[serde(rename = "$value", deserialize_with = "Option::deserialize")]
        text: Option<String>,
        record: Option<String>,
        edits: Option<Edits>,
    },
}

tokio::task_local! {
    static IS_KEEPING: ();
}

/// Encodes or decodes a kept state.
pub(crate) fn with_records<T>(work: impl FnOnce() -> T) -> T {
    IS_KEEPING.sync_scope((), work)
}

impl<T> Serialize for Form<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let texts = &self.state().texts;
        let is_keeping = IS_KEEPING.try_get().is_ok();
        let mut map = serializer.serialize_map(Some(if is_keeping { 3 } else { 1 }))?;
        map.serialize_entry("$value", &(*texts != Texts::default()).then(|| texts.encode()))?;
        if is_keeping {
            let mut edits = texts.edits.clone();
            edits.edited.retain(|name| !texts.is_secret(name) || texts.stored(name).concat().is_empty());
            map.serialize_entry("record", &texts.record.as_ref().map(|record| &record.json))?;
            map.serialize_entry("edits", &edits)?;
        }
        map.end()
    }
}

impl<'de, T: DeserializeOwned + Validate> Deserialize<'de> for Form<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let parse = |text: String| Texts::parse(text.as_bytes(), Origin::Event);
        let mut form = Form::default();
        match Encoded::deserialize(deserializer)? {
            Encoded::Wrapped { text: None, .. } => {}
            Encoded::Wrapped { text: Some(text), record, edits: Some(edits) }
                if IS_KEEPING.try_get().is_ok() =>
            {
                let record = record.map(Record::new).map(Arc::new);
                form = Form::read(Texts { record, edits, ..parse(text) });
            }
            Encoded::Bare(text) | Encoded::Wrapped { text: Some(text), .. } => {
                rendered::receive(type_name::<T>(), parse(text), &mut |texts| {
                    form = Form::read(texts);
                    form.state.clone()
                });
            }
        }
        Ok(form)
    }
}
