use throng::live::{Html, html};

pub fn render() -> Html {
    html! {
        <p>Hello there</p>
    }
}

fn main() {}
