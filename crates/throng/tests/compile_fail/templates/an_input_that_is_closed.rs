use throng::live::{Html, html};

pub fn render() -> Html {
    html! {
        <form><input></input></form>
    }
}

fn main() {}
