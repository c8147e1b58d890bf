//! The application of these tests. A cookie names its user.

use std::collections::BTreeSet;

use rust_decimal::Decimal;
use serde::{Deserialize, Serialize};
use throng::{
    Defaults,
    api::{
        Created, FormErrors, Input, Json, New, Operation, Patch, PatchError, Query, Validate, Watcher,
        Writable, formats, get,
        schemars::{self, JsonSchema},
    },
    app::{App, Part},
    live::SocketId,
    mirror::{Mirror, Table, query},
    prelude::*,
    records::{Id, Record, Records, WithId, methods},
    web::{
        Cookies, HttpError, IdempotencyKey,
        axum::{
            extract::{FromRequestParts, Path, State},
            http::{Request, StatusCode, request::Parts},
            response::NoContent,
        },
    },
};
use throng_test::{TestApp, Value, json, live::TestBrowser};

#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema, Record, Table)]
#[record("products", collection(reviews: u32 => String))]
pub(super) struct Product {
    #[table(tenant)]
    pub(super) seller: String,
    #[record(unique)]
    name: String,
    #[table(column = "DECIMAL(8, 2)")]
    #[schemars(with = "Option<formats::Decimal>")]
    price: Option<Decimal>,
    #[serde(default)]
    stock: i64,
    #[serde(default)]
    tags: BTreeSet<String>,
    #[serde(default)]
    pub(super) reviews: u32,
    #[serde(default)]
    #[table(skip)]
    size: Size,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct Size {
    width: u8,
    label: Option<String>,
}

impl Writable for Product {
    const FIELDS: &[&str] = &["name", "price", "stock", "tags", "size"];
}

impl Validate for Product {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("name", !self.name.is_empty(), "Enter a name.");
        errors.check("stock", self.stock >= 0, "Enter 0 or more.");
    }
}

#[methods]
impl Product {
    #[call]
    fn update(&mut self, patch: Patch<Product>) -> Result<Product, PatchError> {
        patch.apply(self).map(|()| self.clone())
    }

    #[call]
    pub(super) fn review(&mut self, text: String, ctx: &mut Ctx<Self>) {
        self.reviews += 1;
        ctx.collection(&Product::REVIEWS).insert(self.reviews, text);
    }

    #[call]
    async fn reviews_after(&self, after: u32, ctx: &mut Ctx<Self>) -> Result<Vec<(u32, String)>, Halt> {
        Ok(ctx.collection(&Product::REVIEWS).range(after + 1..).limit(2).page().await?.rows)
    }
}

/// Who may log in.
#[derive(Clone, Serialize, Deserialize, Record)]
#[record("sellers", key = String)]
pub(super) struct Seller {}

#[derive(Clone, Part)]
pub(super) struct Services {
    pub(super) products: Records<Product>,
    pub(super) sellers: Records<Seller>,
    mirror: Mirror,
}

pub(super) struct Login(pub(super) String);

impl FromRequestParts<Services> for Login {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, services: &Services) -> Result<Login, HttpError> {
        let bearer =
            parts.headers.get("authorization").and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let name = bearer.or(Cookies::new(&parts.headers).get("user")).unwrap_or("guest").to_owned();
        let seller = services.sellers.get(name.clone()).optional().await?;
        seller.ok_or(HttpError::new(StatusCode::UNAUTHORIZED, "Log in."))?;
        parts.extensions.insert(SocketId::new(&*name));
        Ok(Login(name))
    }
}

impl Input for Login {
    fn describe(operation: &mut Operation) {
        operation.cookie_login("user");
    }
}

#[derive(Deserialize, JsonSchema)]
struct After {
    after: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
struct Reviews {
    items: Vec<String>,
    next: Option<u32>,
}

type Answer<T> = Result<Json<T>, HttpError>;

async fn list(login: Watcher<Login>, services: State<Services>) -> Answer<Vec<String>> {
    let names = query!(services.mirror, String, "SELECT name FROM products ORDER BY id");
    Ok(Json(login.follow(names.tenant(&login.0).watch()).await?.rows))
}

async fn find(watcher: Watcher<()>, services: State<Services>, Path(name): Path<String>) -> Answer<bool> {
    let page = services.products.durable().query(&Product::BY_NAME).eq(name).limit(1).watch();
    Ok(Json(!watcher.follow(page).await?.rows.is_empty()))
}

async fn read(
    login: Watcher<Login>,
    services: State<Services>,
    Path(id): Path<Id<Product>>,
) -> Answer<Product> {
    let product = login.follow(services.products.watch(id)).await?;
    product
        .filter(|product| product.seller == login.0)
        .map(Json)
        .ok_or(HttpError::not_found("No such product."))
}

async fn reviews(
    watcher: Watcher<()>,
    services: State<Services>,
    Path(id): Path<Id<Product>>,
    Query(After { after }): Query<After>,
) -> Answer<Reviews> {
    watcher.follow(services.products.watch(id)).await?;
    let rows = services.products.via(id).reviews_after(after.unwrap_or(0)).await?;
    Ok(Json(Reviews {
        next: rows.last().map(|row| row.0),
        items: rows.into_iter().map(|row| row.1).collect(),
    }))
}

async fn create(
    Login(seller): Login,
    services: State<Services>,
    key: Option<IdempotencyKey>,
    new: New<Product>,
) -> Result<Created<WithId<Product>>, HttpError> {
    let record = new.with("seller", seller).build()?;
    let create = services.products.create(record.clone());
    let id = match key {
        Some(key) => create.idempotency_key(key).await?,
        None => create.await?,
    };
    Ok(Created(WithId { id, record }))
}

async fn update(
    services: State<Services>,
    Path(id): Path<Id<Product>>,
    patch: Patch<Product>,
) -> Answer<Product> {
    Ok(Json(services.products.via(id).update(patch).await??))
}

async fn remove(services: State<Services>, Path(id): Path<Id<Product>>) -> Result<NoContent, HttpError> {
    services.products.delete(id).await?;
    Ok(NoContent)
}

pub(super) fn app() -> App<Services> {
    App::new("shop")
        .defaults(Defaults::V0_1_5)
        .mirror_records::<Product>()
        .api("/products", get(list).post(create))
        .api("/products/{id}", get(read).patch(update).delete(remove))
        .api("/products/{id}/reviews", get(reviews))
        .api("/names/{name}", get(find))
}

pub(super) async fn log_in(app: &TestApp<Services>, name: &str) -> TestBrowser {
    app.sellers.create_at(name.into(), Seller {}).unless_exists().await.unwrap();
    let browser = app.browser();
    browser.set_cookie("user", name);
    browser
}

/// Returns its id and its URL.
pub(super) async fn add_product(browser: &TestBrowser, name: &str) -> (Id<Product>, String) {
    let product = browser.post("/products", json!({ "name": name, "price": "1.5" })).await.assert_status(201);
    let id = product["id"].as_str().unwrap();
    (id.parse().unwrap(), format!("/products/{id}"))
}

/// Sends a body as it is written.
pub(super) async fn send(browser: &TestBrowser, line: &str, body: &str) -> (u16, Value) {
    let (method, url) = line.split_once(' ').unwrap();
    let request = Request::builder().method(method).uri(url).header("content-type", "application/json");
    let response = browser.request(request.body(body.to_owned()).unwrap()).await;
    (response.status().as_u16(), serde_json::from_str(response.body()).unwrap())
}
