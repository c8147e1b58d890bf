//! A component with a form over a record, twice on one page.

use serde::{Deserialize, Serialize};
use throng::{
    live::{Form, Html, Js, LiveView, MountError, Validate, View, html},
    prelude::*,
    web::axum::{Router, extract::Path},
};

use crate::support::App;

#[derive(Debug, Serialize, Deserialize)]
struct Order {
    title: String,
    slug: String,
    lines: Vec<Line>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Line {
    id: Option<u32>,
    count: u8,
}

impl Validate for Order {}

struct Editor {
    id: &'static str,
    count_field: String,
    form: Form<Order>,
    saved: String,
}

#[derive(Serialize, Deserialize)]
enum Edit {
    Change(Form<Order>),
    Save(Form<Order>),
    Add,
    Remove(String),
}

impl Editor {
    fn update(&mut self, edit: Edit) {
        match edit {
            Edit::Change(form) => {
                self.form = form;
                if self.form.changed() == Some("title") {
                    self.form.set("slug", self.form.field("title").text().to_lowercase());
                }
            }
            Edit::Save(form) => {
                self.saved = serde_json::to_string(&form.value().map(|order| &order.lines)).unwrap();
                self.form = form;
            }
            Edit::Add => drop(self.form.add_row("lines")),
            Edit::Remove(row) => self.form.remove_row(&row),
        }
    }

    fn render(&self) -> Html<Edit> {
        let input = |name: &str| self.form.field(name).id(format!("{}-{name}", self.id)).input("text", name);
        html! {
            <form id={self.id} on:change={Edit::Change} on:submit={Js::new().push(Edit::Save)}>
                {input("title")}
                {input("slug")}
                <section for={row in self.form.rows("lines")} key={row}>
                    {input(&format!("{row}[{}]", self.count_field))}
                    <button type="button" on:click={Edit::Remove(row.clone())}>"Remove"</button>
                </section>
                <button type="button" class="add" on:click={Edit::Add}>"Add"</button>
                <output>{self.saved}</output>
            </form>
        }
    }
}

struct Orders([Editor; 2]);

impl LiveView for Orders {
    type Event = (usize, Edit);
    type Args = Path<String>;

    async fn mount(Path(count_field): Self::Args, _: &mut View<Self>) -> Result<Self, MountError> {
        let lines = Vec::from([7, 8].map(|id| Line { id: Some(id), count: 1 }));
        let order = Order { title: "Tea".into(), slug: "own".into(), lines };
        let editor = |id| Editor {
            id,
            count_field: count_field.clone(),
            form: Form::new(&order),
            saved: String::new(),
        };
        Ok(Orders(["a", "b"].map(editor)))
    }

    async fn handle_event(&mut self, (number, edit): Self::Event, _: &mut View<Self>) -> Result<(), Exit> {
        self.0[number].update(edit);
        Ok(())
    }

    fn render(&self) -> Html<Self::Event> {
        (0..2).map(|number| self.0[number].render().map(|edit| (number, edit))).collect()
    }
}

fn app() -> App {
    App::new(Router::new().route("/{field}", Orders::route()))
}

#[tokio::test(start_paused = true)]
async fn lv19_each_copy_of_a_component_sets_its_own_fields_and_rows() {
    let app = app();
    let mut page = app.open("/count").await;
    page.fill("#b-title", "Soup").await;
    page.click("#b section:first-of-type button").await;
    page.click("#b .add").await;
    assert!(!page.has("[aria-invalid]"));
    page.submit("#b").await;
    assert_eq!(page.texts("#b section .field-error"), ["", "Fill in this field."]);
    page.fill("#b [name='lines[2][count]']", "3").await;
    page.reconnect().await;
    assert_eq!([page.value("#a-slug"), page.value("#b-slug")], ["own", "soup"]);
    page.submit("#b").await;
    for _ in 0..2 {
        page.click("#a section:last-of-type button").await;
    }
    page.submit("#a").await;
    assert_eq!(page.texts("output"), ["[]", r#"[{"id":8,"count":1},{"id":null,"count":3}]"#]);
}

#[tokio::test(start_paused = true)]
#[should_panic = r#"[cuont]", only ["id", "count"]"#]
async fn lv19_a_misspelled_field_fails_the_test() {
    app().open("/cuont").await;
}
