//! What templates render.

use std::collections::{BTreeMap, HashSet};
use std::net::Ipv4Addr;

use axum::response::IntoResponse;

use super::{Event, Parsed, render};
use crate::{Html, html};

fn card<E>(children: Html<E>) -> Html<E> {
    html! { <div>{children}</div> }
}

fn rule() -> Html {
    html! { <hr> }
}

fn keyed(keys: &[u8]) -> Html<Event> {
    html! { <p for={key in keys} key={key} /> }
}

#[test]
fn lv1_values_are_borrowed_and_displayed() {
    let name = String::from("Ada");
    let some = &Some(name.clone());
    let page = html! { {name} {name[1..]} {some} {None::<u8>} " " {1 + 1} {let one = 1.0; one / 2.0} {true} };
    assert_eq!(render(page), "AdadaAda 20.5true");
    assert_eq!(render(html! { {Ipv4Addr::LOCALHOST} {format_args!(" {name}")} }), "127.0.0.1 Ada");
    assert_eq!(render(html! {}), "");
}

#[test]
fn lv1_attributes_are_text_flags_or_options() {
    let page = html! {
        <input required size=3 type="a\"b" checked={true} disabled={&false} min={Some(1)} max={None::<u8>}
            hidden={Some(false)} aria-busy={false} />
    };
    assert_eq!(
        render(page),
        r#"<input required size="3" type="a&quot;b" checked min="1" aria-busy="false">"#
    );
}

#[test]
fn lv1_attributes_are_spread_from_pairs() {
    let map = BTreeMap::from([("a".to_owned(), Some("1")), ("b".to_owned(), None)]);
    let page = html! { <p class="x" {..&map} {..&[("c", true), ("d", false)]} {..[("e", 5)]} /> };
    assert_eq!(render(page), r#"<p class="x" a="1" c e="5"></p>"#);
}

#[test]
fn lv1_conditions_and_matches_choose_markup() {
    let page = |count: Option<u8>| {
        render(html! {
            <b if={let Some(count) = count && count > 1}>{count}</b>
            {if count.is_none() { html! { "none" } } else if count == Some(1) { "one" }}
            {match count {
                Some(count) if count > 1 => {
                    let twice = count * 2;
                    html! { <i>{twice}</i> }
                }
                Some(_) => rule(),
                None => Html::default(),
            }}
            {if count.is_some() { Some("!") } else { None }}
        })
    };
    assert_eq!([None, Some(1), Some(2)].map(page), ["none", "one<hr>!", "<b>2</b><i>4</i>!"]);
}

#[test]
fn lv1_loops_are_filtered_nested_and_collected() {
    let page = html! { <p for={list in 0..3} if={list != 1}><b for={id in 0..list}>{list}{id}</b></p> };
    assert_eq!(render(page), "<p></p><p><b>20</b><b>21</b></p>");
    assert_eq!(render((0..2).map(|row| html! { <b>{row}</b> }).collect()), "<b>0</b><b>1</b>");
}

#[test]
fn lv1_the_for_of_a_label_is_no_loop() {
    let page = html! { <label for="a" /><label for={id} for={id in ["b"]} /> };
    assert_eq!(render(page), r#"<label for="a"></label><label for="b"></label>"#);
}

#[test]
fn lv1_components_take_children_with_or_without_events() {
    let page = html! {
        {card(html! { {rule()} <b on:click={Event::Close} /> })}
        {card(html! { "text" })}
        {Some(&rule())}
        {Some(1).map(|_| html! { <i on:click={Event::Close} /> })}
    };
    assert_eq!(
        render(page),
        "<div><hr><b phx-click='Close'></b></div><div>text</div><hr><i phx-click='Close'></i>"
    );
}

#[test]
fn lv1_links_have_the_attributes_of_the_client() {
    let patch = r#"<a href="?a" data-phx-link="patch" data-phx-link-state="replace"></a>"#;
    assert_eq!(render(html! { <a patch="?a" replace /> }), patch);
    let navigate = r#"<a href="/b" data-phx-link="redirect" data-phx-link-state="push"></a>"#;
    assert_eq!(render(html! { <a navigate={"/b"} /> }), navigate);
}

#[tokio::test]
async fn lv1_a_plain_page_is_a_response() {
    let page: Html = html! { <!DOCTYPE html><!-- "dropped" --><style>"a > b {}"</style> };
    let response = page.into_response();
    assert_eq!(response.headers()["content-type"], "text/html; charset=utf-8");
    let body = axum::body::to_bytes(response.into_body(), 100).await.unwrap();
    assert_eq!(body, "<!DOCTYPE html><style>a > b {}</style>");
}

#[test]
fn lv5_generated_ids_are_unique_across_lists_and_repeated_keys() {
    let page =
        Parsed::new(html! { {keyed(&[1, 1, 1])} {keyed(&[1])} <div for={_ in 0..2}>{keyed(&[1])}</div> });
    assert_eq!(page.values("p").into_iter().collect::<HashSet<_>>().len(), 6);
}

#[test]
fn lv5_a_generated_id_follows_its_key_in_any_layout() {
    let alone = Parsed::new(keyed(&[1, 2]));
    let in_layout = Parsed::new(html! { {rule()} {card(keyed(&[3, 1, 2]).erase())} });
    assert_eq!(alone.values("p"), in_layout.values("p")[1..]);
}

#[test]
fn lv5_a_row_keeps_an_id_of_its_own() {
    let page = Parsed::new(html! {
        <p for={id in ["a"]} key={id} id={id} />
        <p for={id in ["b"]} key={id} {..[("id", id)]} />
    });
    assert_eq!(page.values("p"), ["a", "b"]);
}

#[test]
fn lv1_the_attribute_as_may_follow_a_quoted_value() {
    let link: Html = crate::html! { <link rel="preload" as="font" /> };
    assert_eq!(link.to_string().to_lowercase(), r#"<link rel="preload" as="font">"#);
}

/// The client threw for `phx-mounted='Ready'`, and then applied no further diff.
#[test]
fn lv16_an_event_becomes_a_command_where_the_client_takes_only_commands() {
    #[derive(serde::Serialize)]
    enum Event {
        Ready,
    }
    let element: Html<Event> = crate::html! { <p on:mounted={Event::Ready}></p> };
    assert_eq!(element.to_string(), r#"<p phx-mounted='[["push",{"event":"Ready"}]]'></p>"#);
}
