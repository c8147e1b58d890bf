use throng::live::{Html, html};

pub fn render(names: &[String]) -> Html {
    html! {
        <li for={names}>"Name"</li>
    }
}

fn main() {}
