use throng::live::{Html, html};

pub fn render(text: &str) -> Html {
    html! {
        <button onClick={text}>"Go"</button>
    }
}

fn main() {}
