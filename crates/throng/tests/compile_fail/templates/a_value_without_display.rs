use throng::live::{Html, html};

pub fn render(names: Vec<String>) -> Html {
    html! {
        <p>{names}</p>
    }
}

fn main() {}
