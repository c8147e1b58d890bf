//! The command `routes`: lists the paths of an application with their methods (pure).
//!
//! axum has no function that lists the routes of a router, so they are read from its `Debug` text. A test
//! with the real router notices when that text changes.

use std::collections::BTreeMap;

use throng_web::axum::Router;

const METHODS: [&str; 9] = ["get", "head", "post", "put", "patch", "delete", "options", "trace", "connect"];

/// A line for each path. `views` has the type of the live view at a path.
pub(crate) fn table(router: &Router, views: &BTreeMap<String, &str>) -> Option<String> {
    let mut routes = methods_by_path(&format!("{router:?}"))?;
    for path in views.keys() {
        // Only the endpoint itself sends CONNECT to a view, when a page joins.
        routes.entry(path.clone()).and_modify(|methods| *methods = methods.replace(",CONNECT", ""));
    }
    let methods_width = routes.values().map(String::len).max().unwrap_or_default();
    let path_width = routes.keys().map(|path| path.chars().count()).max().unwrap_or_default();
    let mut table = String::new();
    for (path, methods) in &routes {
        let view = views.get(path).copied().unwrap_or_default();
        table += format!("{methods:<methods_width$}  {path:<path_width$}  {view}").trim_end();
        table.push('\n');
    }
    Some(table)
}

/// The paths at which a router answers `GET`.
pub(crate) fn paths_with_get(router: &Router) -> Vec<String> {
    let mut routes = methods_by_path(&format!("{router:?}")).unwrap_or_default();
    routes.retain(|_, methods| methods.contains("GET") || methods == "ANY");
    routes.into_keys().collect()
}

#[cfg(all(feature = "accounts", feature = "api"))]
pub(crate) fn has_path<S>(router: &Router<S>, path: &str) -> bool {
    methods_by_path(&format!("{router:?}")).is_some_and(|routes| routes.contains_key(path))
}

fn methods_by_path(router: &str) -> Option<BTreeMap<String, String>> {
    let (routes, rest) = router.split_once(", node: Node { paths: {")?;
    let (paths, _) = rest.split_once("} } }, fallback_router: ")?;
    let handlers = by_route_id(routes)?;
    let mut found = BTreeMap::new();
    for (id, path) in by_route_id(paths)? {
        let path = path.trim_end_matches(", ").strip_prefix('"')?.strip_suffix('"')?;
        let path = path.replace("__private__axum_nest_tail_param", "rest");
        let methods = methods(handlers.get(id)?);
        if !is_other_spelling(&path, &methods) {
            found.insert(path, methods);
        }
    }
    Some(found)
}

/// The endpoint also serves its sockets at paths with extra slashes.
fn is_other_spelling(path: &str, methods: &str) -> bool {
    methods == "GET,POST,OPTIONS,CONNECT" && (path.contains("//") || path.ends_with('/'))
}

/// The values of a map whose keys are `RouteId(7)`.
fn by_route_id(map: &str) -> Option<BTreeMap<&str, &str>> {
    map.split("RouteId(").skip(1).map(|entry| entry.split_once("): ")).collect()
}

/// A nested service, and a handler of `any`, answer all methods.
fn methods(handler: &str) -> String {
    if !handler.contains(" fallback: Default") {
        return "ANY".to_owned();
    }
    let served = METHODS.into_iter().filter(|method| !handler.contains(&format!(" {method}: None")));
    Vec::from_iter(served).join(",").to_uppercase()
}
