//! A process that answers messages: `cargo run -p throng-examples --example hello`.

use throng::prelude::*;

struct Greeter {
    greeted: u32,
}

impl GenServer for Greeter {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Greeter { greeted: 0 })
    }
}

#[derive(Message)]
#[message(reply = String)]
struct Greet(&'static str);

impl Handler<Greet> for Greeter {
    async fn handle(&mut self, Greet(name): Greet, _: &mut Ctx<Self>) -> Handled<Greet> {
        self.greeted += 1;
        Ok(format!("Hello, {name}! You are guest {}.", self.greeted))
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let node = Node::new("hello");
    let greeter = node.start(Greeter::child(())).await?;
    println!("{}", greeter.call(Greet("Ada")).await?);
    println!("{}", greeter.call(Greet("Joe")).await?);
    Ok(())
}
