use throng::live::{Html, html};

#[derive(serde::Serialize, serde::Deserialize)]
pub enum Board {
    Add,
}

#[derive(serde::Serialize, serde::Deserialize)]
pub enum Cart {
    Pay,
}

pub fn render(is_open: bool) -> Html<Board> {
    html! {
        {if is_open {
            html! { <button on:click={Cart::Pay}>"Pay"</button> }
        }}
    }
}

fn main() {}
