//! The program. See README.md.

#[tokio::main]
async fn main() {
    if let Err(error) = delivery::app::run().await {
        eprintln!("Error: {error}");
        std::process::exit(1);
    }
}
