use throng::prelude::*;

mod bank {
    use throng::prelude::*;

    pub struct Account;

    impl GenServer for Account {
        type Args = ();
        async fn init(_: (), ctx: &mut Ctx<Self>) -> Init<Self> {
            let _ = ctx.me().expire();
            Ok(Account)
        }
    }

    #[server]
    impl Account {
        #[cast]
        fn expire(&mut self) {}

        #[cast]
        pub fn close(&mut self) {}
    }
}

fn send(account: Pid<bank::Account>) {
    use bank::AccountClient;
    account.close().ok();
    account.expire().ok();
}

fn main() {
    let _ = send;
}
