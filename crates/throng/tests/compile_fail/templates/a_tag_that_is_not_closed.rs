use throng::live::{Html, html};

pub fn render() -> Html {
    html! {
        <ul>
            <li>"One"
        </ul>
    }
}

fn main() {}
