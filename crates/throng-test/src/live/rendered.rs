//! The client's copy of a view's tree, into which diffs are merged (pure).

use std::collections::BTreeMap;

use scraper::Html;
use serde_json::Value;

/// A text, a template with its values, or a list of rows that share a template.
#[derive(Clone, Debug, Default)]
pub(super) struct Rendered {
    statics: Vec<String>,
    values: BTreeMap<usize, Rendered>,
    rows: Option<Vec<Rendered>>,
    /// The reference of the stream whose rows are shown here.
    stream: Option<String>,
}

/// The rows of each stream, which only the client keeps.
pub(super) type Streams = BTreeMap<String, Vec<StreamRow>>;

#[derive(Debug)]
pub(super) struct StreamRow {
    id: String,
    html: String,
}

impl Rendered {
    /// `templates` is the message's table of statics.
    pub(super) fn merge(&mut self, diff: &Value, templates: &Value, streams: &mut Streams) {
        let Value::Object(members) = diff else {
            *self = Rendered { statics: vec![text(diff)], ..Rendered::default() };
            return;
        };
        let templates = members.get("p").unwrap_or(templates);
        if let Some(statics) = members.get("s") {
            let statics = if statics.is_number() { &templates[statics.to_string()] } else { statics };
            *self = Rendered { statics: items(statics).iter().map(text).collect(), ..Rendered::default() };
        }
        for (key, value) in members {
            if let Ok(index) = key.parse() {
                self.values.entry(index).or_default().merge(value, templates, streams);
            }
        }
        if let Some(rows) = members.get("k") {
            self.merge_rows(rows, templates, streams);
        }
        if let Some(changes) = members.get("stream") {
            self.change_stream(changes, streams);
        }
    }

    fn merge_rows(&mut self, diff: &Value, templates: &Value, streams: &mut Streams) {
        let old_rows = self.rows.take().unwrap_or_default();
        let mut rows = Vec::new();
        for position in 0..diff["kc"].as_u64().unwrap_or(0) {
            let entry = &diff[position.to_string()];
            let (moved_from, change) = if entry.is_array() { (&entry[0], &entry[1]) } else { (entry, entry) };
            let old_position = moved_from.as_u64().unwrap_or(position);
            let mut row = old_rows.get(old_position as usize).cloned().unwrap_or_default();
            if change.is_object() {
                row.merge(change, templates, streams);
            }
            rows.push(row);
        }
        self.rows = Some(rows);
    }

    /// `changes` is `[reference, inserts, deleted ids, reset?]`.
    fn change_stream(&mut self, changes: &Value, streams: &mut Streams) {
        let reference = changes[0].to_string();
        let mut shown = streams.remove(&reference).unwrap_or_default();
        if changes.get(3).is_some() {
            shown.clear();
        }
        shown.retain(|row| !items(&changes[2]).iter().any(|id| *id == row.id));
        for row in self.rows.take().unwrap_or_default() {
            let row = StreamRow::new(row.fill(&self.statics, streams));
            if let Some(insert) = items(&changes[1]).iter().find(|insert| insert[0] == row.id) {
                row.insert(insert, &mut shown);
            }
        }
        streams.insert(reference.clone(), shown);
        self.stream = Some(reference);
    }

    pub(super) fn shows_stream(&self, reference: &str) -> bool {
        let mut children = self.values.values().chain(self.rows.iter().flatten());
        self.stream.as_deref() == Some(reference) || children.any(|child| child.shows_stream(reference))
    }

    pub(super) fn html(&self, streams: &Streams) -> String {
        if let Some(reference) = &self.stream {
            return streams.get(reference).into_iter().flatten().map(|row| row.html.as_str()).collect();
        }
        match &self.rows {
            Some(rows) => rows.iter().map(|row| row.fill(&self.statics, streams)).collect(),
            None => self.fill(&self.statics, streams),
        }
    }

    fn fill(&self, statics: &[String], streams: &Streams) -> String {
        let mut html = statics.first().cloned().unwrap_or_default();
        for (index, after) in statics.iter().skip(1).enumerate() {
            let value = self.values.get(&index).expect("the server has not sent a value of a template");
            html.push_str(&value.html(streams));
            html.push_str(after);
        }
        html
    }
}

impl StreamRow {
    fn new(html: String) -> StreamRow {
        // Any element may be the child of a template, also a row of a table.
        let parsed = Html::parse_fragment(&format!("<template>{html}</template>"));
        let id = parsed.tree.values().find_map(|node| node.as_element()?.id());
        StreamRow { id: id.unwrap_or_default().to_owned(), html }
    }

    /// `insert` is `[id, position, limit, update only]`. Negative numbers count from the end.
    fn insert(self, insert: &Value, shown: &mut Vec<StreamRow>) {
        if let Some(old) = shown.iter_mut().find(|old| old.id == self.id) {
            *old = self;
            return;
        }
        if insert[3] == true {
            return;
        }
        let position = insert[1].as_u64().map_or(shown.len(), |position| position as usize);
        shown.insert(position.min(shown.len()), self);
        let Some(limit) = insert[2].as_i64() else { return };
        let kept = limit.unsigned_abs() as usize;
        if limit < 0 {
            shown.drain(..shown.len().saturating_sub(kept));
        } else {
            shown.truncate(kept);
        }
    }
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
