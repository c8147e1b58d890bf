use throng::live::{Html, html};

pub fn render(text: &str) -> Html {
    html! {
        <svg><set attributeName={text} to="1" /></svg>
    }
}

fn main() {}
