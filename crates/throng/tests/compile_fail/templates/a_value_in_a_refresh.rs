use throng::live::{Html, html};

pub fn render(text: &str) -> Html {
    html! {
        <meta content={text} http-equiv="Refresh">
    }
}

fn main() {}
