use throng::live::{Html, html};

#[derive(serde::Serialize, serde::Deserialize)]
pub enum Board {
    Add,
}

#[derive(serde::Serialize, serde::Deserialize)]
pub enum Cart {
    Pay,
}

pub fn render() -> Html<Board> {
    html! {
        <button on:clik={Board::Add}>"Add"</button>
    }
}

fn main() {}
