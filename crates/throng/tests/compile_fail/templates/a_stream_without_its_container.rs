use throng::live::{Html, html};

pub fn render(rows: &throng::live::LiveStream<u8>) -> Html {
    html! {
        <ul><li stream={row in rows}>{row}</li></ul>
    }
}

fn main() {}
