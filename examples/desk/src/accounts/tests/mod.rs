//! Tests of the accounts, through their routes.

mod links;
mod logins;
mod mails;

use std::error::Error;
use std::sync::Arc;

use throng::jobs::{Worker, testing::run_due_jobs};
use throng::live::{Html, Live, LiveView, MountError, NoEvent, View, client, html};
use throng::web::axum::http::{Request, Response};
use throng::web::{Tokens, axum::Router};
use throng::{prelude::*, store::Store};
use throng_test::{TestNode, TestSocket, live::TestBrowser};

use super::{Accounts, Auth, Mail, Mailer, User};

type Result<T = (), E = Box<dyn Error>> = std::result::Result<T, E>;

const URL: &str = "https://shop.example";
const COOKIE: &str = "__Host-session";
const ADA: &str = "ada@example.com";
const PASSWORD: &str = "correct-horse-battery";

/// One node of an application with accounts, a socket, and a live view at `/`.
struct Site {
    store: Store,
    accounts: Accounts,
    endpoint: Endpoint,
}

impl Site {
    async fn start() -> Result<(TestNode, Site)> {
        let node = TestNode::new();
        let store = Store::in_memory(&node);
        let accounts = Accounts::new(&store, &PubSub::new());
        node.supervise(accounts.processes()).await;
        Ok((node, Site::new(store, accounts)?))
    }

    fn new(store: Store, accounts: Accounts) -> Result<Site> {
        let tokens = Arc::new(Tokens::new("this key is for tests, and is no secret")?);
        let auth = Auth::new(accounts.clone(), tokens.clone(), URL);
        let routes = auth.wrap(Router::new().route("/", Home::route()));
        let sockets = SocketRouter::with_state(auth, Auth::connect)
            .auth_token()
            .id(|user: &User| Some(user.socket_id()));
        let views = Live::builder(store.node(), &accounts.pubsub, tokens, client!()).build();
        let endpoint = views.endpoint(routes).socket("/socket", sockets).build()?;
        Ok(Site {
            store,
            accounts,
            endpoint,
        })
    }

    fn browser(&self) -> TestBrowser {
        TestBrowser::new(&self.endpoint)
    }

    /// A browser with a new session of Ada.
    async fn logged_in(&self) -> Result<TestBrowser> {
        let browser = self.browser();
        assert_eq!(log_in(&browser, ADA, PASSWORD).await?.status(), 303);
        Ok(browser)
    }

    async fn connect(&self, token: &str) -> Result<TestSocket> {
        let request = Request::get("/socket/websocket?vsn=2.0.0");
        let request = request.header("X-Phoenix-AuthToken", token).body(())?;
        Ok(TestSocket::connect_with(&self.endpoint, request).await?)
    }

    /// Runs the due jobs, and returns their mails.
    async fn mails(&self) -> Result<Vec<Mail>> {
        let (mailer, mails) = Mailer::recording();
        run_due_jobs(&self.accounts.add_jobs(Worker::new(&self.store), mailer)).await?;
        Ok(mails.try_iter().collect())
    }

    /// Asks for a link for Ada, and returns its token.
    async fn link(&self, path: &str) -> Result<String> {
        post(&self.browser(), path, format!("email={ADA}")).await?;
        token_of(&self.mails().await?[0])
    }
}

struct Home(User);

impl LiveView for Home {
    type Event = NoEvent;
    type Args = User;

    async fn mount(user: User, _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Home(user))
    }

    fn render(&self) -> Html {
        html! { <h1>{self.0.email}</h1> }
    }
}

fn token_of(mail: &Mail) -> Result<String> {
    let prefix = format!("{URL}/password?token=");
    let mut lines = mail.text.lines();
    let token = lines.find_map(|line| line.strip_prefix(&prefix));
    Ok(token.ok_or("the mail has no link")?.to_owned())
}

async fn get(browser: &TestBrowser, path: &str) -> Result<Response<String>> {
    let request = Request::get(path).header("accept", "application/json");
    Ok(browser.request(request.body("")?).await)
}

async fn post(browser: &TestBrowser, path: &str, form: String) -> Result<Response<String>> {
    let request = Request::post(path).header("content-type", "application/x-www-form-urlencoded");
    Ok(browser.request(request.body(form)?).await)
}

async fn log_in(browser: &TestBrowser, email: &str, password: &str) -> Result<Response<String>> {
    let form = format!("email={email}&password={password}");
    post(browser, "/log-in", form).await
}

async fn set_password(browser: &TestBrowser, token: &str, password: &str) -> Result<u16> {
    let form = format!("token={token}&password={password}");
    Ok(post(browser, "/password", form).await?.status().as_u16())
}

async fn is_logged_in(browser: &TestBrowser) -> Result<bool> {
    match get(browser, "/account").await?.status().as_u16() {
        200 => Ok(true),
        401 => Ok(false),
        status => Err(format!("unexpected status {status}").into()),
    }
}
