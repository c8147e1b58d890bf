use std::time::Duration;

use super::*;
use crate::event::binding;

#[derive(serde::Serialize)]
enum Event {
    Open(u64),
}

fn wire(js: Js<Event>) -> Value {
    serde_json::from_str(&binding(js)).unwrap()
}

#[test]
fn lv16_each_command_has_the_arguments_that_the_client_reads() {
    let js = Js::new;
    let this = || JsTarget::This;
    let fade = Transition::new("a", Duration::from_millis(50)).between("b", "c");
    let forward = json!([["a"], ["b"], ["c"]]);
    let back = json!([["a"], ["c"], ["b"]]);
    let cases = [
        (js().push(Event::Open(1)).loading("p"), "push", json!({ "event": "{\"Open\":1}", "loading": "p" })),
        (js().show("p").display("flex"), "show", json!({ "to": "p", "display": "flex" })),
        (js().hide(JsTarget::Closest("p".into())), "hide", json!({ "to": { "closest": "p" } })),
        (js().toggle(this()).animated(fade), "toggle", json!({ "time": 50, "ins": forward, "outs": back })),
        (js().transition(this(), fade), "transition", json!({ "time": 50, "transition": forward })),
        (js().add_class(this(), "a  b"), "add_class", json!({ "names": ["a", "b"] })),
        (js().remove_class(this(), "a"), "remove_class", json!({ "names": ["a"] })),
        (js().toggle_class(this(), "a"), "toggle_class", json!({ "names": ["a"] })),
        (js().set_attribute(this(), "a", "<&"), "set_attr", json!({ "attr": ["a", "<&"] })),
        (js().remove_attribute(this(), "a"), "remove_attr", json!({ "attr": "a" })),
        (js().toggle_attribute(this(), "a"), "toggle_attr", json!({ "attr": ["a", ""] })),
        (js().switch_attribute(this(), "a", ["b", "c"]), "toggle_attr", json!({ "attr": ["a", "b", "c"] })),
        (js().ignore_attributes(this(), &["a"]), "ignore_attrs", json!({ "attrs": ["a"] })),
        (js().focus(JsTarget::Inner("p".into())), "focus", json!({ "to": { "inner": "p" } })),
        (js().focus_first(this()), "focus_first", json!({})),
        (js().push_focus(this()), "push_focus", json!({})),
        (js().pop_focus(), "pop_focus", json!({})),
        (js().dispatch(this(), "a").detail("b", 1), "dispatch", json!({"event": "a", "detail": {"b": 1}})),
        (js().exec(this(), "a"), "exec", json!({ "attr": "a" })),
        (js().patch("/?a&b"), "patch", json!({ "href": "/?a&b" })),
        (js().navigate("/").replace_history(), "navigate", json!({ "href": "/", "replace": true })),
    ];
    for (js, name, arguments) in cases {
        assert_eq!(wire(js), json!([[name, arguments]]));
    }
}

#[test]
fn lv16_commands_can_be_joined() {
    assert_eq!(wire(Js::new().hide("a").push(Js::new().show("b"))), wire(Js::new().hide("a").show("b")));
}

#[test]
fn lv2_a_value_in_a_command_does_not_become_a_script() {
    let url = " Java\tScript:run()";
    let js = Js::new().patch(url).navigate(url).set_attribute("a", "HREF", url);
    let js = js.switch_attribute("a", "src", [url, url]).set_attribute("a", "onclick", "run()");
    let wire = wire(js.set_attribute("iframe", "srcdoc", "<script>")).to_string();
    assert!(!wire.contains("run()") && !wire.contains('<'), "{wire}");
}
