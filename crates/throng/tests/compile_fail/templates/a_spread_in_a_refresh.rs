use throng::live::{Html, html};

pub fn render(text: &str) -> Html {
    html! {
        <meta http-equiv="refresh" {..[("content", text)]}>
    }
}

fn main() {}
