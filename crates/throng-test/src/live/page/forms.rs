//! Filling in, submitting and recovering forms.

use std::panic::Location;

use serde_json::{Value, json};

use super::{
    Element, TestPage,
    actions::commands,
    navigation::{Link, Step},
};
use crate::live::inputs::{controls, fields};

impl TestPage {
    /// Replaces the text of an input or a text area, or chooses the option with this value.
    ///
    /// It sends `on:change` if the page is connected. As in a browser, the text stays until the view renders
    /// another value, or the form is submitted.
    ///
    /// # Cancel safety
    ///
    /// As [`click`](TestPage::click).
    #[track_caller]
    pub fn fill(&mut self, selector: &str, text: &str) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        async move {
            let input = self.find(selector);
            if !input.is_field() || input.is_checkable() || input.has("readonly") {
                self.fail(&format!("`{selector}` takes no text; a box needs `click`, and a file `upload`"));
            }
            if input.tag == "select" && !input.options.iter().any(|option| option == text) {
                self.fail(&format!("`{selector}` has no option {text:?}, only {:?}", input.options));
            }
            self.inputs.fill(&input, text);
            self.change(&input, json!({})).await;
        }
    }

    /// Submits the form that is or contains the element: to the view if it has `on:submit`, or else by HTTP.
    ///
    /// As in a browser, a form is not submitted while it has a refused file.
    ///
    /// # Cancel safety
    ///
    /// As [`click`](TestPage::click).
    #[track_caller]
    pub fn submit(&mut self, selector: &str) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        async move { self.submit_with(&self.find(selector)).await }
    }

    pub(super) async fn change(&mut self, input: &Element, uploads: Value) {
        let Some(form) = self.form_of(input).filter(|_| self.is_connected()) else { return };
        let Some(binding) = input.attribute("phx-change").or(form.attribute("phx-change")) else { return };
        let mut fields = fields(&self.document, input);
        if input.has("phx-change") {
            fields.retain(|field| field.name() == input.name());
        }
        let mut push = self.change_push(input, &fields);
        push["uploads"] = uploads;
        push["controls"]["changed"] = input.name().into();
        push["controls"]["is_partial"] = input.has("phx-change").into();
        self.trigger(binding, push).await;
    }

    pub(super) async fn submit_with(&mut self, submitter: &Element) {
        let Some(form) = self.form_of(submitter) else { self.fail("the element is in no form") };
        self.inputs.mark_submitted(&form, &self.document);
        let mut fields = fields(&self.document, &form);
        if submitter.kind() == "submit" && submitter.has("name") {
            fields.push(submitter.clone());
        }
        let encoded = self.inputs.encode(&fields);
        let Some(binding) = form.attribute("phx-submit") else {
            return self.submit_by_http(&form, encoded).await;
        };
        if !self.has_refused_file(&form) {
            let controls = controls(&self.document, &form, &fields);
            let push = json!({ "type": "form", "value": encoded, "meta": {}, "controls": controls });
            self.has_failed = false;
            self.trigger(binding, push).await;
            if !self.has_failed {
                self.inputs.reset(&form);
            }
        }
        if let Some(form) = self.form_of(&form).filter(|form| form.has("phx-trigger-action")) {
            self.submit_by_http(&form, encoded).await;
        }
    }

    async fn submit_by_http(&mut self, form: &Element, encoded: String) {
        let action = form.attribute("action").unwrap_or_default();
        if form.attribute("method").is_some_and(|method| method.eq_ignore_ascii_case("post")) {
            self.set_url(action, Link::Load, false);
            return self.follow(Some(Step::Post { form: encoded })).await;
        }
        let path = action.split(['?', '#']).next().unwrap_or_default();
        self.follow_link(&format!("{path}?{encoded}"), Link::Load, false).await;
    }

    /// Each form that recovers after a join, with the push of its current values.
    pub(super) fn forms_to_recover(&self) -> Vec<(Element, Value)> {
        let mut forms = Vec::new();
        for form in self.document.select("form[id][phx-change]:not([phx-auto-recover=ignore])") {
            let fields = fields(&self.document, &form);
            if let Some(first) = fields.first() {
                forms.push((form, self.change_push(first, &fields)));
            }
        }
        forms
    }

    pub(super) async fn recover(&mut self, forms: Vec<(Element, Value)>) -> Option<Step> {
        for (form, mut push) in forms {
            let Some(form) = self.form_of(&form) else { continue };
            let binding = form.attribute("phx-auto-recover").or(form.attribute("phx-change"));
            for (command, mut arguments) in binding.map(commands).unwrap_or_default() {
                push["event"] = arguments["event"].take();
                if command == "push"
                    && let (_, Some(step)) = self.exchange("event", push.clone()).await
                {
                    return Some(step);
                }
            }
        }
        None
    }

    fn change_push(&self, target: &Element, fields: &[Element]) -> Value {
        let mut controls = controls(&self.document, target, fields);
        controls["changed"] = "".into();
        json!({
            "type": "form",
            "value": self.inputs.encode(fields),
            "meta": { "_target": target.name() },
            "uploads": {},
            "controls": controls,
        })
    }

    fn form_of(&self, member: &Element) -> Option<Element> {
        self.document.select("form").into_iter().find(|form| form.form == member.form)
    }
}
