//! Jobs: the addresses of their pages, their reads, and their actions (H30). `views::jobs` renders them.

mod action;
mod address;
mod contents;

pub(crate) use self::{
    action::{JobsAction, JobsChange},
    address::{JobsPage, JobsSubject, ListQuery, StepsQuery},
    contents::{JobsContents, choose_store, read},
};
