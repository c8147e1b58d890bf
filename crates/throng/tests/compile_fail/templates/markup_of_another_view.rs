use throng::live::{Html, html};

#[derive(serde::Serialize, serde::Deserialize)]
pub enum Board {
    Add,
}

#[derive(serde::Serialize, serde::Deserialize)]
pub enum Cart {
    Pay,
}

pub fn render(cart: Html<Cart>) -> Html<Board> {
    html! {
        <aside>{cart}</aside>
    }
}

fn main() {}
