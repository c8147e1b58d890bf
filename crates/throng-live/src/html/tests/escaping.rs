//! Puts users' text into each place of a template, and parses the result as a browser does.

use proptest::proptest;

use super::{Event, Parsed, render};
use crate::{Html, LiveStream, html};

const TEXTS: [&str; 8] = [
    r#""><script>alert(1)</script>"#,
    "' onfocus='alert(1)' x=`",
    "</textarea></title></pre></svg></noscript><img src=x onerror=alert(1)>",
    "<!-- ]]> --> &lt; &#60 &",
    "javascript:alert(1)",
    "\n\nlines\r\n\\",
    r#"[["navigate",{"href":"/away"}]]"#,
    "",
];

const SCRIPT_URLS: [&str; 7] = [
    "javascript:alert(1)",
    "JaVaScRiPt:alert(1)",
    " \u{1}\njavascript:alert(1)",
    "java\tscr\r\nipt:alert(1)",
    "javascript://%0aalert(1)",
    "vbscript:alert(1)",
    "data:text/html,<script>alert(1)</script>",
];

fn assert_stays_text(text: &str) {
    let page = Parsed::new(html! {
        <title>{text}</title> <textarea>{text}</textarea> <pre>{text}</pre> <p>{Some(text)}</p>
        <b if={true}>{html! { {text} }}</b> <i for={row in [text]} key={row}>{row}</i>
        <select><option>{text}</option></select> <svg><text>{text}</text></svg>
    });
    let texts: Vec<String> = page.all("*").iter().map(|element| element.text().collect()).collect();
    assert_eq!(texts, [text; 10]);

    let page = Parsed::new(html! {
        <input value={text} class={Some(text)} style={text} phx-value-a={text} {..[("title", text)]}>
        <meta content={text}> <noscript><p title={text}>{text}</p></noscript>
    });
    assert_eq!(page.values("input, meta"), [text; 6]);
    assert_eq!(page.all(":not(p)").len(), 3);

    let event = || Event::Say { text: text.to_owned() };
    let page = Parsed::new(html! { <p on:click={event()} /> });
    assert_eq!(serde_json::from_str::<Event>(&page.values("*").concat()).unwrap(), event());

    let mut rows = LiveStream::new(text);
    rows.insert(text, ());
    let page = Parsed::new(html! { <p stream={() in &rows} /> });
    assert_eq!((page.all("*").len(), page.values("*").len()), (1, 1));

    let page = Parsed::new(html! { <iframe srcdoc={text} /><iframe {..[("SrcDoc", text)]} /> });
    for frame in page.all("*") {
        let document = Parsed::new(Html::raw(frame.attr("srcdoc").unwrap()));
        assert_eq!(document.0.root_element().text().collect::<String>(), text);
    }
}

fn in_each_url(url: &str) -> Parsed {
    Parsed::new(html! {
        <a href={url} ping={url} /> <a HREF={Some(url)} /> <a {..[("hReF", url)]} /> <area href={url}>
        <form action={url}><button formAction={url} /></form> <iframe src={url} /> <embed src={url}>
        <object data={url} /> <script src={url} /> <base href={url}> <img src={url}> <video poster={url} />
        <svg><a xlink:href={url}><set to={url} /><animate from={url} by={url} values={url} /></a></svg>
        <math href={url} />
    })
}

#[test]
fn lv2_text_stays_text_in_every_place() {
    for text in TEXTS {
        assert_stays_text(text);
    }
}

proptest! {
    #[test]
    fn lv2_random_punctuation_stays_text(text in r#"[<>&"'`=/\\!;#\[\]{}\-apé \r\n\t]{0,24}"#) {
        assert_stays_text(&text);
    }
}

#[test]
fn lv2_script_urls_are_replaced_in_every_spelling() {
    for url in SCRIPT_URLS {
        assert_eq!(in_each_url(url).values("*"), ["about:invalid"; 20], "{url:?}");
        let page = html! { <a patch={url} /><a navigate={url} /><animate values={format!("/a;{url}")} /> };
        assert_eq!(render(page).matches("=\"about:invalid\"").count(), 3, "{url:?}");
    }
}

#[test]
fn lv2_other_urls_are_kept() {
    for url in
        ["/a?b=\"c\"&d=javascript:", "https://example.com/", "mailto:a@example.com", "&#106;avascript:", ""]
    {
        assert_eq!(in_each_url(url).values("*"), [url; 20]);
    }
}

#[test]
fn lv2_only_an_image_shows_a_data_url() {
    let url = "data:image/svg+xml,<svg/>";
    let page = in_each_url(url);
    assert_eq!(page.values("img, video"), [url; 2]);
    assert_eq!(page.values(":not(img):not(video)"), ["about:invalid"; 18]);
}

#[test]
fn lv2_a_spread_drops_malformed_names_and_code() {
    let names = ["onclick", "ONLOAD", "a onclick", "a/onclick", "a=b", "Http-Equiv", "attributeName"];
    let pairs = names.iter().chain(&TEXTS).map(|name| (name, "refresh"));
    assert_eq!(render(html! { <meta {..pairs} {..TEXTS.map(|name| (name, true))}> }), "<meta>");
}

#[test]
fn lv2_text_is_no_command_of_the_client() {
    for json in [r#"[["navigate",{"href":"/away"}]]"#, r#"{"Say":{"text":"a"}}"#] {
        let page =
            html! { <p phx-click={json} PHX-MOUNTED={json} {..[("phx-remove", json)]} phx-debounce={9} /> };
        assert_eq!(render(page), r#"<p phx-debounce="9"></p>"#);
    }
}

#[test]
fn lv2_only_raw_passes_markup_through() {
    let page = html! { "<br>" {Html::raw("<br>")} <p title={<Html>::raw("\"")}>{'\0'}</p> };
    assert_eq!(render(page), "&lt;br&gt;<br><p title=\"&quot;\">\u{fffd}</p>");
}
