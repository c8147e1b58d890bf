//! Runs the program as `docs/examples.md` describes: on three nodes, which are killed and restarted.

use std::{
    fs,
    path::Path,
    process::{self, Command},
};

use throng_test_support::program::Program;

struct Seller {
    program: Program,
}

impl Seller {
    fn start(folder: &Path, name: &str) -> Seller {
        let mut command = Command::new(env!("CARGO_BIN_EXE_tickets"));
        // The variable keeps these nodes apart from other clusters on this machine.
        command.arg(name).current_dir(folder).env("XDG_RUNTIME_DIR", folder);
        Seller { program: Program::start(&mut command) }
    }

    /// Returns the next ticket that this node has sold, or `None` after the node has exited.
    async fn next_ticket(&mut self) -> Option<u64> {
        loop {
            let line = self.program.next_line().await?;
            if let Some(number) = line.strip_prefix("sold ticket ") {
                return Some(number.parse().expect("a ticket has a number"));
            }
        }
    }
}

#[tokio::test]
async fn no_ticket_is_sold_twice_when_each_node_is_killed_in_turn() {
    let folder = std::env::temp_dir().join(format!("throng-tickets-{}", process::id()));
    fs::create_dir(&folder).unwrap();
    let names = ["a", "b", "c"];
    let mut sellers = names.map(|name| Seller::start(&folder, name));
    let mut sold = Vec::new();
    for seller in &mut sellers {
        sold.push(seller.next_ticket().await.unwrap());
    }

    for (index, name) in names.into_iter().enumerate() {
        sellers[index].program.kill();
        while let Some(ticket) = sellers[index].next_ticket().await {
            sold.push(ticket);
        }
        let latest = *sold.iter().max().unwrap();
        // A surviving node keeps selling.
        while *sold.last().unwrap() <= latest + 3 {
            sold.push(sellers[(index + 1) % 3].next_ticket().await.unwrap());
        }
        sellers[index] = Seller::start(&folder, name);
        sold.push(sellers[index].next_ticket().await.unwrap());
    }

    for seller in &mut sellers {
        seller.program.kill();
        while let Some(ticket) = seller.next_ticket().await {
            sold.push(ticket);
        }
    }
    fs::remove_dir_all(folder).unwrap();
    sold.sort_unstable();
    assert!(sold.is_sorted_by(|one, next| one < next), "a ticket was sold twice: {sold:?}");
}
