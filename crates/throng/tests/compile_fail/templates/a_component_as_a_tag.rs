use throng::live::{Html, html};

pub fn render() -> Html {
    html! {
        <Card title="Orders" />
    }
}

fn main() {}
