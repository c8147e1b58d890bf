//! The page that starts an import, and shows its progress.

use serde::{Deserialize, Serialize};
use throng::live::{Flash, Form, Html, LiveView, MountError, Upload, UploadOptions, View, html};
use throng::prelude::*;

use super::access::Access;
use super::layout::{file_input, stale_notice, workspace};
use crate::import::{DurableImportClient, Format, Stage};
use crate::organisation::Role;

const DATE_ORDERS: [(&str, &str); 3] = [
    ("", "Ask me if it matters"),
    ("DayFirst", "03/04 is the third of April"),
    ("MonthFirst", "03/04 is the fourth of March"),
];

pub(super) struct ImportPage {
    access: Access,
    stage: Stage,
    is_stale: bool,
    form: Form<Format>,
    upload: Upload,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Choose(Form<Format>),
    Start(Form<Format>),
    RemoveFile(String),
    Stop,
}

impl LiveView for ImportPage {
    type Event = Event;
    type Args = Access;

    async fn mount(access: Access, view: &mut View<Self>) -> Result<Self, MountError> {
        access.require(Role::Owner)?;
        view.set_title("Import");
        access.follow(view, |page| &mut page.access);
        let stage = access.import().read().await?.stage;
        view.watch("import", access.services.imports.watch(&access.id), |page, import, _| {
            page.is_stale = import.is_err();
            if let Ok(Some(import)) = import {
                page.stage = import.stage;
            }
        });
        let upload = view.allow_upload("file", UploadOptions::new().file_bytes_max(128_000_000));
        Ok(ImportPage { access, stage, is_stale: false, form: Form::default(), upload })
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        if !self.access.allows(Role::Owner, view).await? {
            return Ok(());
        }
        match event {
            Event::Choose(form) => self.form = form,
            Event::RemoveFile(entry) => self.upload.cancel(&entry),
            Event::Stop => self.access.import().stop().await?,
            Event::Start(form) => {
                self.form = form;
                self.start(view).await?;
            }
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let content = html! {
            <h1>"Import old tickets"</h1>
            {stale_notice(self.is_stale)}
            <section if={self.stage != Stage::Idle} id="progress" class="panel padded" role="status">
                {progress(&self.stage)}
                <button if={self.stage.is_running()} class="quiet" on:click={Event::Stop}>"Stop"</button>
            </section>
            <form id="import" class="panel padded" on:change={Event::Choose} on:submit={Event::Start}>
                <p>
                    "The file needs the columns Subject, Customer, Opened, Status, Assignee and Description. "
                    "The last two may have empty cells. Times without an offset are in the zone "
                    {self.access.organisation.time_zone} "."
                </p>
                {self.form.alert()}
                {file_input("CSV file", &self.upload, Event::RemoveFile)}
                {self.form.field("date_order").select("Order of dates", DATE_ORDERS)}
                {self.form.field("is_windows_1252").checkbox("Windows-1252, as Western versions of Excel save")}
                <button disabled={self.stage.is_running()}>"Import"</button>
            </form>
        };
        workspace(&self.access, "Import", content)
    }
}

impl ImportPage {
    async fn start(&mut self, view: &mut View<Self>) -> Result<(), Exit> {
        let Some(&format) = self.form.value() else { return Ok(()) };
        let Some(upload) = self.upload.take().pop() else {
            self.form.add_error("", "Choose a file.");
            return Ok(());
        };
        let file = self.access.services.files.put_upload(&upload).await?;
        if !self.access.import().start(file, format).await? {
            view.flash(Flash::error("Another import is running."));
        }
        Ok(())
    }
}

fn progress(stage: &Stage) -> Html {
    match stage {
        Stage::Idle | Stage::Checking => html! { <label>"Checking the file" <progress></progress></label> },
        Stage::Storing { done, total, .. } => html! {
            <label>{done} " of " {total} " tickets" <progress value={done} max={total}></progress></label>
        },
        Stage::Finished { total } => html! { <p>"The import is finished. New tickets: " {total}</p> },
        Stage::Stopped => html! { <p>"The import was stopped. The tickets that it had stored remain."</p> },
        Stage::Refused { problems } => html! {
            <h2>"Nothing was imported"</h2>
            <ul class="field-error"><li for={problem in problems}>{problem}</li></ul>
            <p>"Correct these and similar rows, and send the whole file again."</p>
        },
    }
}
