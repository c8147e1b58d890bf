use throng::live::{Html, html};

pub fn render(text: &str) -> Html {
    html! {
        <li key={text}>{text}</li>
    }
}

fn main() {}
