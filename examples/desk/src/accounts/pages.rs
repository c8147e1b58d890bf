//! The pages of accounts. They work without JavaScript.

use throng::live::{Html, Layout, html};
use throng::web::axum::response::Response;

use super::{auth::with_next, mail::LinkPurpose, password::CHARACTERS_MIN};

pub(super) fn log_in(layout: Layout, email: &str, next: &str, error: Option<&str>) -> Response {
    let content = html! {
        <form method="post" action="/log-in">
            <input type="hidden" name="next" value={next} />
            {email_field(email)}
            <label>
                "Password"
                <input type="password" name="password" autocomplete="current-password" required />
            </label>
            <button>"Log in"</button>
        </form>
        <p><a href={with_next("/forgot-password", next)}>"Forgot your password?"</a></p>
        <p>"New here? " <a href={with_next("/sign-up", next)}>"Sign up"</a></p>
    };
    page(layout, "Log in", error, content)
}

pub(super) fn ask_for_link(
    layout: Layout,
    purpose: LinkPurpose,
    email: &str,
    next: &str,
    error: Option<&str>,
) -> Response {
    let (title, action) = match purpose {
        LinkPurpose::SignUp => ("Sign up", "/sign-up"),
        LinkPurpose::Reset => ("Reset your password", "/forgot-password"),
    };
    let content = html! {
        <p>"We mail you a link, with which you choose your password."</p>
        <form method="post" action={action}>
            <input type="hidden" name="next" value={next} />
            {email_field(email)}
            <button>"Send the link"</button>
        </form>
        <p><a href={with_next("/log-in", next)}>"Log in instead"</a></p>
    };
    page(layout, title, error, content)
}

pub(super) fn link_sent(layout: Layout, purpose: LinkPurpose) -> Response {
    let text = match purpose {
        LinkPurpose::SignUp => "Your link is on its way.",
        LinkPurpose::Reset => "If this address has an account, a link is on its way.",
    };
    page(layout, "Check your mail", None, html! { <p>{text}</p> })
}

pub(super) fn choose_password(
    layout: Layout,
    token: &str,
    next: &str,
    error: Option<&str>,
) -> Response {
    let content = html! {
        <form method="post" action="/password">
            <input type="hidden" name="token" value={token} />
            <input type="hidden" name="next" value={next} />
            <label>
                "Password, with at least " {CHARACTERS_MIN} " characters"
                <input type="password" name="password" autocomplete="new-password"
                    minlength={CHARACTERS_MIN} required autofocus />
            </label>
            <button>"Save and log in"</button>
        </form>
    };
    page(layout, "Choose your password", error, content)
}

pub(super) fn invalid_link(layout: Layout) -> Response {
    let content = html! {
        <p>
            "It has expired, or was already used. Get a new link to "
            <a href="/sign-up">"sign up"</a> " or to "
            <a href="/forgot-password">"reset your password"</a> "."
        </p>
    };
    page(layout, "This link no longer works", None, content)
}

pub(super) fn account(layout: Layout, email: &str) -> Response {
    let content = html! {
        <p>"You are logged in as " <strong>{email}</strong> "."</p>
        <form method="post" action="/log-out"><button>"Log out"</button></form>
        <p><a href="/forgot-password">"Change your password"</a></p>
    };
    page(layout, "Your account", None, content)
}

fn email_field(email: &str) -> Html {
    html! {
        <label>
            "Email address"
            <input type="email" name="email" value={email} autocomplete="username"
                required autofocus />
        </label>
    }
}

fn page(layout: Layout, title: &str, error: Option<&str>, content: Html) -> Response {
    let main = html! {
        <main class="account">
            <h1>{title}</h1>
            <p if={error.is_some()} class="form-error" role="alert">{error}</p>
            {content}
        </main>
    };
    layout.page(title, main)
}
