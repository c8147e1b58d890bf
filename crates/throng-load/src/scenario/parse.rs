//! Turns the text of a scenario into its parts (pure).

use std::{cell::RefCell, mem::discriminant, time::Duration};

use serde_json::Value;
use toml::de::{DeTable, DeValue};

use super::{
    Broadcast, CLIENTS_MAX, ClientKind, Login, LoginEncoding, PushKind, RequestKind, Scenario, Stage, Stages,
    Template, Threshold, Variables,
    fields::{Field, Mistake, Table},
    template::Scope,
};
use crate::{net::HEARTBEAT_INTERVAL, target::Target};

const PACE_MAX: f64 = 100.0;
/// Every run has an end (J34).
const DURATION_MAX: Duration = Duration::from_secs(24 * 3_600);
const MILLISECOND: Duration = Duration::from_millis(1);
const GENERATOR_DELAY_MAX: Duration = Duration::from_millis(50);
/// The parser needs up to 500 bytes of memory for each key, value, separator and space.
const TOKENS_MAX: usize = 250_000;
const KEYS: &[&str] = &["url", "stages", "thresholds", "data", "heartbeat", "generator_delay_max", "client"];
const PUSH_KEYS: &[&str] =
    &["name", "event", "payload", "click", "every", "reply", "broadcast", "broadcast_to_sender"];

/// What a scenario depends on, besides its text.
pub(super) struct Surroundings<'a> {
    /// It replaces the scenario's own.
    pub(super) target: Option<Target>,
    pub(super) allowed_host: Option<&'a str>,
    pub(super) variable: &'a dyn Fn(&str) -> Option<String>,
}

/// The path of the data file, and the place in the scenario that names it.
pub(super) type DataFile = (String, usize);

/// The scenario has no clients yet.
pub(super) fn parse(
    text: &str,
    surroundings: Surroundings<'_>,
) -> Result<(Scenario, Option<DataFile>), Mistake> {
    if let Some(token) = toml_parser::Source::new(text).lex().nth(TOKENS_MAX) {
        let message = format!(
            "the scenario exceeds the limit of {TOKENS_MAX} keys, values and separators; move the values of \
             clients into a `data` file"
        );
        return Err(Mistake { offset: token.span().start(), message });
    }
    let document = DeTable::parse(text).map_err(|error| Mistake {
        offset: error.span().map_or(0, |span| span.start),
        message: format!("this is not valid TOML: {}", error.message()),
    })?;
    let document = DeValue::Table(document.into_inner());
    let top = Field { key: "scenario", value: &document, offset: 0 }.table(KEYS)?;
    let environment = RefCell::new(Vec::new());
    let variable = |name: &str| {
        (surroundings.variable)(name).inspect(|value| environment.borrow_mut().push(value.clone()))
    };
    let constant = Scope { has_data: false, has_login: false, is_push: false, variable: &variable };
    let constant_text = |field| Ok(Template::of_text(field, &constant)?.text(&Variables::default()));

    let target = match surroundings.target {
        Some(target) => target,
        None => {
            let url = top.require("url", r#"url = "ws://127.0.0.1:4000/socket/websocket""#)?;
            let target = Target::parse(&constant_text(url)?, surroundings.allowed_host);
            target.map_err(|error| Mistake { offset: url.offset, message: error.to_string() })?
        }
    };
    let stages = stages(top.require("stages", r#"stages = [{ clients = 100, over = "10s" }]"#)?)?;
    let data = top.optional("data", |field| Ok((constant_text(field)?, field.offset)))?;
    let mut latencies = vec!["connect".to_owned(), "join".to_owned()];
    let tables = top.require("client", "[[client]]")?;
    let scope = Scope { has_data: data.is_some(), ..constant };
    let kinds = tables.items().into_iter().map(|table| client(table, &scope, &mut latencies));
    let kinds = kinds.collect::<Result<Vec<_>, _>>()?;
    if kinds.iter().all(|kind| kind.weight == 0) {
        return Err(tables.mistake("needs an entry with a `weight` above 0, or nothing would run"));
    }
    let time = |key, least| top.optional(key, |field| field.duration(least..=DURATION_MAX));
    let scenario = Scenario {
        target,
        other_targets: Vec::new(),
        stages,
        thresholds: thresholds(&top, &latencies)?,
        kinds,
        latencies,
        heartbeat: time("heartbeat", 100 * MILLISECOND)?.unwrap_or(HEARTBEAT_INTERVAL),
        generator_delay_max: time("generator_delay_max", Duration::ZERO)?.unwrap_or(GENERATOR_DELAY_MAX),
        environment: environment.take(),
        clients: Vec::new(),
        files: Vec::new(),
    };
    Ok((scenario, data))
}

fn stages(field: Field<'_>) -> Result<Stages, Mistake> {
    let stage = |field: Field<'_>| {
        let stage = field.table(&["clients", "over", "pace"])?;
        Ok(Stage {
            clients: stage.require("clients", "clients = 100")?.number(0..=CLIENTS_MAX as u64)? as usize,
            over: stage.require("over", r#"over = "10s""#)?.duration(Duration::ZERO..=DURATION_MAX)?,
            pace: stage.optional("pace", |field| field.factor(PACE_MAX))?.unwrap_or(1.0),
        })
    };
    match Stages(field.items().into_iter().map(stage).collect::<Result<_, _>>()?) {
        stages if stages.clients_max() == 0 => Err(field.mistake("needs a stage with clients")),
        stages if stages.duration().is_zero() => {
            Err(field.mistake("needs a stage whose `over` is longer than zero"))
        }
        stages if stages.ends_with_arrivals() => {
            Err(field
                .mistake("ends at the moment when its last clients arrive; add a stage in which they stay"))
        }
        stages if stages.duration() > DURATION_MAX => Err(field.mistake("may last 24 hours at most")),
        stages => Ok(stages),
    }
}

/// Without thresholds for errors and losses, a server that refuses or drops everything quickly would pass.
fn thresholds(top: &Table<'_>, latencies: &[String]) -> Result<Vec<Threshold>, Mistake> {
    let threshold = |field: Field<'_>| {
        let text = field.text()?;
        Threshold::parse(text, latencies).map_err(|cause| Field { key: text, ..field }.mistake(cause))
    };
    let mut thresholds = top.items("thresholds").into_iter().map(threshold).collect::<Result<Vec<_>, _>>()?;
    // The default for losses is a mistake in a scenario without broadcasts.
    for default in
        ["errors < 1%", "lost < 1%"].iter().filter_map(|text| Threshold::parse(text, latencies).ok())
    {
        if !thresholds.iter().any(|named| discriminant(&named.limit) == discriminant(&default.limit)) {
            thresholds.push(default);
        }
    }
    Ok(thresholds)
}

fn client(field: Field<'_>, scope: &Scope<'_>, latencies: &mut Vec<String>) -> Result<ClientKind, Mistake> {
    let client = field.table(&["weight", "login", "params", "token", "join", "page", "push", "request"])?;
    let login = client.optional("login", |field| login(field, scope))?;
    let scope = &Scope { has_login: login.is_some(), ..*scope };
    let is_live = client.get("page").is_some();
    let (topic, join_params) = join(&client, scope)?;
    let params = client.optional("params", |field| field.entries())?.unwrap_or_default();
    let param = |field: Field<'_>| Ok((field.key.to_owned(), Template::of_text(field, scope)?));
    let push_scope = Scope { is_push: true, ..*scope };
    Ok(ClientKind {
        weight: client.optional("weight", |field| field.number(0..=CLIENTS_MAX as u64))?.unwrap_or(1),
        login,
        params: params.into_iter().map(param).collect::<Result<_, _>>()?,
        token: client.optional("token", |field| Template::of_text(field, scope))?,
        is_live,
        topic,
        join_params,
        pushes: client
            .items("push")
            .into_iter()
            .map(|field| push(field, is_live, &push_scope, latencies))
            .collect::<Result<_, _>>()?,
        requests: client
            .items("request")
            .into_iter()
            .map(|field| request(field, scope, latencies))
            .collect::<Result<_, _>>()?,
    })
}

/// The topic or the page, and the parameters of the join.
fn join(client: &Table<'_>, scope: &Scope<'_>) -> Result<(Template, Template), Mistake> {
    let Some(page) = client.get("page") else {
        let join = client.require("join", r#"join.topic = "room:lobby""#)?.table(&["topic", "params"])?;
        let topic = join.require("topic", r#"join.topic = "room:lobby""#)?;
        return Ok((Template::of_text(topic, scope)?, json(&join, "params", scope)?));
    };
    exclude(client, "page", &["join"])?;
    if !page.text()?.starts_with('/') {
        return Err(page.mistake(r#"has to be a path on the server of `url`, such as "/board""#));
    }
    Ok((Template::of_text(page, scope)?, Template::default()))
}

/// Refuses the keys that cannot be used together with `key`.
fn exclude(table: &Table<'_>, key: &str, others: &[&str]) -> Result<(), Mistake> {
    match others.iter().find_map(|other| table.get(other)) {
        Some(other) => Err(other.mistake(format!("cannot be used with `{key}`; remove one of them"))),
        None => Ok(()),
    }
}

fn login(field: Field<'_>, scope: &Scope<'_>) -> Result<Login, Mistake> {
    let login = field.table(&["path", "body", "form"])?;
    let path = login.require("path", r#"login.path = "/session""#)?;
    if !path.text()?.starts_with('/')
        || !path.text()?.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'{')
    {
        return Err(path
            .mistake("has to be a path on the server of `url`, such as \"/session\", without placeholders"));
    }
    let path = path.text()?.to_owned();
    if let Some(form) = login.get("form") {
        exclude(&login, "form", &["body"])?;
        form.entries()?;
        return Ok(Login { path, body: Template::of_json(form, scope)?, encoding: LoginEncoding::Form });
    }
    let is_json = login.get("body").is_some_and(|body| body.value.is_table());
    let template = if is_json { Template::of_json } else { Template::of_text };
    let body = login.optional("body", |body| template(body, scope))?.unwrap_or_default();
    let encoding = if is_json { LoginEncoding::Json } else { LoginEncoding::Text };
    Ok(Login { path, body, encoding })
}

fn push(
    field: Field<'_>,
    is_live: bool,
    scope: &Scope<'_>,
    latencies: &mut Vec<String>,
) -> Result<PushKind, Mistake> {
    let push = field.table(PUSH_KEYS)?;
    let click = push.optional("click", |field| clicked_id(field, is_live))?;
    let event = if click.is_some() {
        exclude(&push, "click", &["event", "payload"])?;
        push.require("name", r#"name = "add""#)?
    } else {
        push.require("event", r#"event = "new_message""#)?
    };
    let name = metric_name(push.get("name").unwrap_or(event), "push")?;
    let payload = json(&push, "payload", scope)?;
    let flag = |key| Ok(push.optional(key, |field| field.flag())?.unwrap_or(true));
    let reply = flag("reply")?.then(|| index_of(name.to_owned(), latencies));
    let broadcast = push.optional("broadcast", |field| {
        if !payload.has_stamp() {
            return Err(field.mistake(r#"needs a stamp in the payload, as in: payload.body = "{stamp}""#));
        }
        let delivery = index_of(format!("{name}.delivery"), latencies);
        Ok(Broadcast {
            event: field.text()?.to_owned(),
            delivery,
            reaches_sender: flag("broadcast_to_sender")?,
        })
    })?;
    let every = push.require("every", r#"every = "5s""#)?.duration(MILLISECOND..=DURATION_MAX)?;
    let event = Value::from(event.text()?).to_string();
    let (event, payload) = if is_live {
        let before = format!(r#"{{"type":"hook","event":{event},"value":"#);
        (r#""event""#.to_owned(), payload.between(&before, "}"))
    } else {
        (event, payload)
    };
    Ok(PushKind { name: name.to_owned(), event, payload, click, every, reply, broadcast })
}

fn request(field: Field<'_>, scope: &Scope<'_>, latencies: &mut Vec<String>) -> Result<RequestKind, Mistake> {
    let request = field.table(&["name", "path", "every"])?;
    let name = metric_name(request.require("name", r#"name = "history""#)?, "request")?;
    let path = request.require("path", r#"path = "/messages""#)?;
    if !path.text()?.starts_with('/') {
        return Err(path.mistake(r#"has to be a path on the server of `url`, such as "/messages""#));
    }
    Ok(RequestKind {
        name: name.to_owned(),
        path: Template::of_text(path, scope)?,
        every: request.require("every", r#"every = "5s""#)?.duration(MILLISECOND..=DURATION_MAX)?,
        response: index_of(name.to_owned(), latencies),
    })
}

fn metric_name<'a>(field: Field<'a>, owner: &str) -> Result<&'a str, Mistake> {
    let name = field.text()?;
    if name.is_empty()
        || name.contains(|letter: char| !letter.is_alphanumeric() && !"_-:/".contains(letter))
        || ["connect", "join", "errors", "lost"].contains(&name)
    {
        return Err(field.mistake(format!(
            "is not a valid metric name: give the {owner} a `name` of letters, digits, - \
             and _, but not connect, join, errors or lost"
        )));
    }
    Ok(name)
}

fn clicked_id(field: Field<'_>, is_live: bool) -> Result<String, Mistake> {
    if !is_live {
        return Err(field.mistake(r#"needs a client of a live view, as in: page = "/board""#));
    }
    let id = field.text()?.strip_prefix('#').filter(|id| !id.is_empty() && !id.contains([' ', '{']));
    id.map(str::to_owned).ok_or_else(|| field.mistake("has to be the id of an element, such as \"#add\""))
}

fn json(table: &Table<'_>, key: &str, scope: &Scope<'_>) -> Result<Template, Mistake> {
    Ok(table.optional(key, |field| Template::of_json(field, scope))?.unwrap_or_else(|| Template::fixed("{}")))
}

/// Pushes and requests of the same name share their figures.
fn index_of(name: String, latencies: &mut Vec<String>) -> usize {
    latencies.iter().position(|known| *known == name).unwrap_or_else(|| {
        latencies.push(name);
        latencies.len() - 1
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::line_at;

    const SCENARIO: &str = r#"url = "ws://127.0.0.1:4000/socket/websocket"
stages = [{clients=1000, over="10s"},
  {clients=1000, over="30s"}]
thresholds = ["post.p99 < 50ms",
  "post.delivery.p99 < 100ms"]

[[client]]
params.name = "user-{client}"
join.topic = "room:{client % 10}"

[[client.push]]
name = "post"
event = "new_message"
payload.body = "{stamp}"
every = "5s"
broadcast = "new_message"

[[client.request]]
name = "history"
path = "/messages"
every = "9s"
"#;

    fn parsed(text: &str) -> Result<Scenario, Mistake> {
        parse(text, Surroundings { target: None, allowed_host: None, variable: &|_| None })
            .map(|(scenario, _)| scenario)
    }

    #[test]
    fn j31_errors_and_losses_have_a_threshold_unless_the_scenario_names_one() {
        let texts = |text: &str| {
            Vec::from_iter(parsed(text).unwrap().thresholds.into_iter().map(|threshold| threshold.text))
        };
        assert_eq!(
            texts(SCENARIO),
            ["post.p99 < 50ms", "post.delivery.p99 < 100ms", "errors < 1%", "lost < 1%"]
        );
        assert_eq!(
            texts(&SCENARIO.replace("post.p99 < 50ms", "errors < 5%")),
            ["errors < 5%", "post.delivery.p99 < 100ms", "lost < 1%"]
        );
    }

    #[test]
    fn j28_a_mistake_has_its_line_and_no_value() {
        for (right, wrong, line, cause) in [
            ("127.0.0.1:4000", "192.0.2.1/?key=secret", 1, "--allow-host 192.0.2.1"),
            (r#"over="30s""#, "over=30", 3, "time with a unit"),
            (r#"over="30s""#, r#"over="24h""#, 2, "24 hours"),
            ("{clients=1000, over=\"30s\"", "{clients=-1, over=\"30s\"", 3, "whole number"),
            (r#"1000, over="30s""#, r#"2000, over="0s""#, 2, "add a stage"),
            ("post.delivery", "post.deliver", 5, "names an unknown metric"),
            ("params.name = \"user-{client}\"", "params = \"token=secret\"", 8, "table"),
            ("\"user-{client}\"", "\"secret", 8, "not valid TOML"),
            ("\"user-{client}\"", "“secret”", 8, "not valid TOML"),
            ("user-{client}", "{secret}", 8, "unknown placeholder"),
            ("user-{client}", "secret}", 8, "single brace"),
            ("user-{client}", "{env.NAME}", 8, "variable NAME"),
            ("user-{client}", "{data.name}", 8, "needs a file"),
            ("user-{client}", "{login}", 8, "`login`"),
            ("user-{client}", "{stamp}", 8, "payload of a push"),
            ("% 10", "% 0", 9, "above 0"),
            ("join.topic = \"room:{client % 10}\"", "", 7, "needs `join`"),
            ("name = \"post\"", "name = \"join\"", 12, "is not a valid metric name"),
            ("every", "evry", 15, "`evry` is unknown; the keys of `push` are name, event"),
            ("\"5s\"", "\"0s\"", 15, "from 1 ms"),
            ("{stamp}", "hello", 16, "needs a stamp"),
            (r#"over="30s""#, r#"over="30s", pace=-0.5"#, 3, "from 0 to 100"),
            (r#"over="30s""#, r#"over="30s", pace=nan"#, 3, "from 0 to 100"),
            ("% 10", "/ 0", 9, "above 0"),
            ("\"history\"", "\"lost\"", 19, "give the request a `name`"),
            ("/messages", "http://secret/", 20, "path on the server"),
            ("/messages", "/{id}", 20, "payload of a push"),
        ] {
            let text = SCENARIO.replacen(right, wrong, 1);
            let Mistake { offset, message } = parsed(&text).unwrap_err();
            assert!(message.contains(cause) && !message.contains("secret"), "{wrong}: {message}");
            assert_eq!(line_at(text.as_bytes(), offset), line, "{wrong}: {message}");
        }
    }
}
