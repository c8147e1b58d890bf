use throng::live::{Html, html};

pub fn render() -> Html {
    html! {
        <h1>"Title"</h1>
        <p>"Text"
    }
}

fn main() {}
