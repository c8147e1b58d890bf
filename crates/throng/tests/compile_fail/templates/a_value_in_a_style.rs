use throng::live::{Html, html};

pub fn render(text: &str) -> Html {
    html! {
        <style>{text}</style>
    }
}

fn main() {}
