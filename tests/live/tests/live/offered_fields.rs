//! A form takes only the fields that it has rendered as controls (LV25).

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    live::{Form, Html, LiveView, MountError, Validate, View, html},
    prelude::Exit,
    web::axum::Router,
};
use throng_test::live::TestPage;
use throng_test_support::Log;

use crate::support::{App, Raw};

#[derive(Serialize, Deserialize)]
struct Member {
    id: u64,
    name: String,
    is_admin: bool,
    plan: String,
    role: String,
    team: u32,
    code: String,
    note: String,
    is_company: bool,
    tax_id: Option<String>,
    tags: Vec<String>,
    phones: Vec<Phone>,
}

#[derive(Serialize, Deserialize)]
struct Phone {
    number: String,
    is_verified: bool,
}

impl Validate for Member {}

fn stored() -> Value {
    json!({
        "id": 7, "name": "Ada", "is_admin": false, "plan": "free", "role": "reader", "team": 1, "code": "A1",
        "note": "Hi", "is_company": false, "tax_id": null, "tags": ["new"],
        "phones": [{ "number": "1", "is_verified": false }, { "number": "2", "is_verified": true }],
    })
}

#[derive(Serialize, Deserialize)]
enum Event {
    Change(Form<Member>),
    Save(Form<Member>),
    Add,
    Remove(String),
}

struct Editor {
    form: Form<Member>,
}

impl LiveView for Editor {
    type Event = Event;
    type Args = ();

    async fn mount((): (), _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Editor { form: Form::new(&serde_json::from_value(stored()).unwrap()) })
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(form) => self.form = form,
            Event::Save(form) => {
                view.push_event("saved", form.value())?;
                view.reply(form.value())?;
            }
            Event::Add => drop(self.form.add_row("phones")),
            Event::Remove(row) => self.form.remove_row(&row),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let form = &self.form;
        html! {
            <form id="member" on:change={Event::Change} on:submit={Event::Save}>
                {form.field("name").input("text", "Name")}
                <fieldset disabled>{form.field("plan").input("text", "Plan")}</fieldset>
                {form.field("role").select("Role", [("reader", "Reader"), ("writer", "Writer")])}
                <input type="hidden" name="team" value="1"/>
                {form.field("code").attr("readonly", "").input("text", "Code")}
                <input name="note" value={form.field("note").text()}/>
                {form.field("is_company").checkbox("Company")}
                <div if={form.field("is_company").is_checked()}>
                    {form.field("tax_id").input("text", "Tax id")}
                </div>
                {form.field("tags").checkboxes("Tags", [("new", "New"), ("old", "Old")])}
                <div for={row in form.rows("phones")} key={row} class="phone">
                    {form.field(format!("{row}[number]")).input("text", "Number")}
                    <button type="button" on:click={Event::Remove(row.clone())}>"Remove"</button>
                </div>
                <button type="button" id="add" on:click={Event::Add}>"Add"</button>
            </form>
        }
    }
}

fn routes() -> Router {
    Router::new().route("/", Editor::route())
}

/// What a browser sends for the untouched form.
const UNTOUCHED: &str = "name=Ada&role=reader&team=1&code=A1&note=Hi&is_company=false&tags=new\
                         &phones[0][number]=1&phones[1][number]=2";

/// Submits fields as a client of its own making does. Returns the value that the view has got.
async fn submit(app: &App, raw: &mut Raw, fields: &str, controls: &Value) -> Value {
    let event = app.open("/").await.attribute("form", "phx-submit").unwrap();
    let push = json!({ "type": "form", "event": event, "value": fields, "controls": controls });
    raw.push("event", push).await["response"]["diff"]["r"].take()
}

async fn save(page: &mut TestPage) -> Value {
    page.submit("form").await;
    page.pushed_events().last().unwrap().1.clone()
}

#[tokio::test(start_paused = true)]
async fn lv25_no_field_changes_that_the_page_does_not_offer_whatever_the_client_claims() {
    let (log, _guard) = Log::capture();
    let app = App::with_new_defaults(routes());
    let fields = UNTOUCHED.replace("Ada", "Eve").replace("Hi", "Bye") + "&id=7&plan=free&is_admin=true";
    let value = submit(&app, &mut app.raw("/").await, &fields, &Value::Null).await;
    assert_eq!(json!([value["name"], value["note"], value["is_admin"]]), json!(["Eve", "Bye", false]));
    assert_eq!(log.lines_with("did not offer").len(), 1, "{}", log.text());

    let forged = [
        format!("{UNTOUCHED}&is_admin=true"),
        format!("{UNTOUCHED}&is_admin[]=true"),
        format!("{UNTOUCHED}&id=8"),
        format!("{UNTOUCHED}&plan=gold"),
        format!("{UNTOUCHED}&tax_id=X"),
        format!("{UNTOUCHED}&tags=vip"),
        format!("{UNTOUCHED}&role=owner"),
        format!("{UNTOUCHED}&phones[0][is_verified]=true"),
        format!("{UNTOUCHED}&phones[2][number]=3"),
        format!("{UNTOUCHED}&phones[]=3"),
        UNTOUCHED.replace("reader", "owner"),
        UNTOUCHED.replace("team=1", "team=2"),
        UNTOUCHED.replace("A1", "B2"),
    ];
    let claims = [
        Value::Null,
        json!({}),
        json!({ "ids": ["is_admin"], "choices": ["is_admin", "phones[1][is_verified]"] }),
        json!({ "disabled": [["is_admin", "true"]], "untouched": [["plan", "gold"]] }),
        json!({ "removed": ["phones[1]"], "rows": "forged", "changed": "" }),
        json!({ "shares_names": true, "is_partial": true, "changed": "is_admin" }),
    ];
    for claim in &claims {
        assert_eq!(submit(&app, &mut app.raw("/").await, UNTOUCHED, claim).await, stored(), "{claim}");
        for fields in &forged {
            let value = submit(&app, &mut app.raw("/").await, fields, claim).await;
            assert!(value == stored() || value.is_null(), "{fields} with {claim} gave {value}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lv25_a_reconnect_to_another_node_keeps_conditional_fields_and_changed_rows() {
    let (log, _guard) = Log::capture();
    let mut page = App::with_new_defaults(routes()).open("/").await;
    page.click("[name=is_company][type=checkbox]").await;
    page.fill("[name=tax_id]", "DE1").await;
    page.fill("[name=note]", "Bye").await;
    page.click("#add").await;
    page.fill("[name='phones[2][number]']", "3").await;
    page.click(".phone:has([name='phones[0][number]']) button").await;
    let before = save(&mut page).await;
    assert_eq!(json!([before["tax_id"], before["note"]]), json!(["DE1", "Bye"]));
    let phones = json!([{ "number": "2", "is_verified": true }, { "number": "3", "is_verified": false }]);
    assert_eq!(before["phones"], phones);

    let other = App::with_new_defaults(routes());
    page.reconnect_to(&other.endpoint).await;
    assert_eq!(save(&mut page).await, before);
    assert!(log.lines_with("WARN").is_empty(), "{}", log.text());
}

#[tokio::test(start_paused = true)]
async fn lv25_earlier_defaults_take_an_unoffered_field_and_name_it() {
    let (log, _guard) = Log::capture();
    let app = App::new(routes());
    let mut page = app.open("/").await;
    page.fill("[name=note]", "Bye").await;
    assert_eq!(save(&mut page).await["note"], "Bye");
    assert!(log.lines_with("new defaults").is_empty(), "{}", log.text());

    let fields = format!("{UNTOUCHED}&id=7&plan=free&is_admin=true");
    assert_eq!(submit(&app, &mut app.raw("/").await, &fields, &json!({})).await["is_admin"], true);
    assert_eq!(log.lines_with("the unoffered field").len(), 1, "{}", log.text());
}

#[tokio::test(start_paused = true)]
async fn lv25_a_row_that_is_removed_after_an_edit_stays_removed() {
    for app in [App::with_new_defaults(routes()), App::new(routes())] {
        let mut page = app.open("/").await;
        page.fill("[name='phones[0][number]']", "9").await;
        page.click(".phone button:is([phx-click*='[0]'])").await;
        assert_eq!(save(&mut page).await["phones"], json!([stored()["phones"][1]]));
    }
}

#[tokio::test(start_paused = true)]
async fn lv25_a_client_cannot_empty_the_form_and_boxes_that_its_page_lacks_keep_their_values() {
    let app = App::with_new_defaults(routes());
    let mut raw = app.raw("/").await;
    let change = app.open("/").await.attribute("form", "phx-change").unwrap();
    for value in [json!(null), json!("")] {
        raw.push("event", json!({ "event": change, "value": value })).await;
        assert_eq!(submit(&app, &mut raw, "name=Ada", &json!({})).await, stored());
    }
}

#[derive(Debug, Deserialize)]
struct Count {
    id: u32,
    count: u32,
}

impl Validate for Count {}

#[derive(Serialize, Deserialize)]
enum ListEvent {
    Change(Form<Count>),
    Save(Form<Count>),
    Pick,
}

/// Its forms are written by hand, and share their event. The second has a control outside of it.
#[derive(Default)]
struct Counts {
    picked: Form<Count>,
    saved: String,
}

impl LiveView for Counts {
    type Event = ListEvent;
    type Args = ();

    async fn mount((): (), _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Counts::default())
    }

    async fn handle_event(&mut self, event: ListEvent, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            ListEvent::Change(form) => self.picked = form,
            ListEvent::Save(form) => {
                self.saved = format!("{:?}", form.value().map(|row| (row.id, row.count)))
            }
            ListEvent::Pick => self.picked.set("id", 7),
        }
        Ok(())
    }

    fn render(&self) -> Html<ListEvent> {
        html! {
            <p id="saved">{self.saved}</p>
            <form for={id in [1, 2]} id={format!("row-{id}")} on:submit={ListEvent::Save}>
                <input type="hidden" name="id" value={id}/>
                <input if={id == 1} name="count" value="5"/>
            </form>
            <input form="row-2" name="count" value="6"/>
            <form id="picked" on:change={ListEvent::Change}>
                {self.picked.alert()}
                <input type="hidden" {..self.picked.field("id").attrs()} value={self.picked.field("id").text()}/>
                {self.picked.field("count").input("number", "Count")}
                <button id="pick" type="button" on:click={ListEvent::Pick}>"Pick"</button>
            </form>
        }
    }
}

async fn open_counts() -> TestPage {
    App::with_new_defaults(Router::new().route("/", Counts::route())).open("/").await
}

#[tokio::test(start_paused = true)]
async fn lv25_forms_that_share_an_event_have_their_own_values_and_their_outside_controls() {
    let mut page = open_counts().await;
    for (form, saved) in [("#row-2", "Some((2, 6))"), ("#row-1", "Some((1, 5))")] {
        page.submit(form).await;
        assert_eq!(page.text("#saved"), saved);
    }
}

#[tokio::test(start_paused = true)]
async fn lv25_a_hidden_value_that_a_reconnect_has_lost_is_an_error_until_it_is_set_again() {
    let mut page = open_counts().await;
    page.click("#pick").await;
    page.fill("#picked [name=count]", "3").await;
    page.reconnect().await;
    assert!(page.text(".form-error").contains("out of date"));
    page.click("#pick").await;
    assert_eq!(page.text(".form-error"), "");
}
