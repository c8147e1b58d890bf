//! The page of status tables.

use maud::{Markup, html};
use throng_observer::format::{count, figure, heading};
use throng_runtime::status::{RowSnapshot, TableSnapshot};

use super::name;

pub(super) fn view(tables: &[TableSnapshot]) -> Markup {
    html! {
        h1 { "Status" }
        @if tables.is_empty() {
            p.calm { "The program has no status tables. Circuit breakers appear here, and the figures that it registers with a " code { "StatusTable" } "." }
        }
        @for table in tables { (section(table)) }
    }
}

fn section(table: &TableSnapshot) -> Markup {
    html! {
        section data-key=(table.name) {
            h2 { (table.title) }
            // A wide table scrolls by itself, also by keyboard.
            div.scrolls role="group" aria-label=(table.title) tabindex="0" {
                table {
                    thead {
                        tr {
                            @for key in table.keys { th { (heading(key)) } }
                            @for column in table.columns { th.number title=(column.help) { (heading(column.name)) } }
                        }
                    }
                    tbody { @for row in &table.rows { (self::row(table, row)) } }
                }
            }
            @if table.omitted > 0 { p.calm { "and " (count(table.omitted)) " more" } }
        }
    }
}

fn row(table: &TableSnapshot, row: &RowSnapshot) -> Markup {
    let warning = html! { @if let Some(warning) = &row.warning { " " strong.alarm { (name(warning)) } } };
    // The warning follows the last key, so that a phone shows it without scrolling.
    let place = row.keys.len().saturating_sub(1);
    let keys = row.keys.iter().map(|key| (name(key), None));
    let figures = row.figures.iter().zip(table.columns);
    let figures = figures.map(|(value, column)| (html! { (figure(*value, column.unit)) }, Some("number")));
    html! {
        tr {
            @for (index, (cell, class)) in keys.chain(figures).enumerate() {
                td class=[class] { (cell) @if index == place { (warning) } }
            }
        }
    }
}
