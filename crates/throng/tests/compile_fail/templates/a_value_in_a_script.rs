use throng::live::{Html, html};

pub fn render(text: &str) -> Html {
    html! {
        <script>"let name = " {text}</script>
    }
}

fn main() {}
