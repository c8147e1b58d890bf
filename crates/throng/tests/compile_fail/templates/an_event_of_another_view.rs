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
        <button on:click={Cart::Pay}>"Pay"</button>
        <button on:click={Board::Add}>"Add"</button>
    }
}

fn main() {}
