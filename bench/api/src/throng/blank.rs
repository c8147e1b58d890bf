//! The pages and mails that accounts need. The benchmark requests none of them.

use throng::{
    accounts::{ApiToken, Mails, PageForm, Pages},
    live::{Html, Layout, Page, html},
    mail::Mail,
    web::axum::response::Response,
};

pub(crate) struct Blank;

impl Pages for Blank {
    fn log_in(&self, layout: Layout, _: &PageForm) -> Response {
        blank_page(layout)
    }

    fn sign_up(&self, layout: Layout, _: &PageForm) -> Response {
        blank_page(layout)
    }

    fn sign_up_sent(&self, layout: Layout) -> Response {
        blank_page(layout)
    }

    fn forgot_password(&self, layout: Layout, _: &PageForm) -> Response {
        blank_page(layout)
    }

    fn reset_sent(&self, layout: Layout) -> Response {
        blank_page(layout)
    }

    fn choose_password(&self, layout: Layout, _: &PageForm) -> Response {
        blank_page(layout)
    }

    fn invalid_link(&self, layout: Layout) -> Response {
        blank_page(layout)
    }

    fn account(&self, layout: Layout, _: &str) -> Response {
        blank_page(layout)
    }

    fn change_email(&self, layout: Layout, _: &PageForm) -> Response {
        blank_page(layout)
    }

    fn confirm_email(&self, layout: Layout, _: &PageForm) -> Response {
        blank_page(layout)
    }

    fn change_password(&self, layout: Layout, _: &PageForm) -> Response {
        blank_page(layout)
    }

    fn api_tokens(&self, layout: Layout, _: &[ApiToken], _: &PageForm) -> Response {
        blank_page(layout)
    }
}

impl Mails for Blank {
    fn sign_up(&self, to: &str, _: &str) -> Mail {
        blank_mail(to)
    }

    fn already_signed_up(&self, to: &str, _: &str) -> Mail {
        blank_mail(to)
    }

    fn reset_password(&self, to: &str, _: &str) -> Mail {
        blank_mail(to)
    }

    fn confirm_email(&self, to: &str, _: &str) -> Mail {
        blank_mail(to)
    }

    fn password_changed(&self, to: &str) -> Mail {
        blank_mail(to)
    }

    fn email_changed(&self, to: &str, _: &str) -> Mail {
        blank_mail(to)
    }
}

pub(crate) fn layout(page: Page) -> Html {
    html! { <html><head>{page.head}</head><body>{page.body}</body></html> }
}

fn blank_page(layout: Layout) -> Response {
    layout.page("Blog", html! { <main></main> })
}

fn blank_mail(to: &str) -> Mail {
    Mail::new(to, "Blog", "")
}
