use proptest::prelude::*;
use serde_json::json;

use super::*;

#[test]
fn lv10_nested_names_lists_and_blank_fields_are_read() {
    let mut form = order("tip=+&note=&tags[]=a&tags[]=&tags[]=b&lines[10][count]=1&lines[9][count]=2&x=y");
    let order = form.take().unwrap();
    assert_eq!((order.gift, order.tip, order.note.as_str()), (false, None, ""));
    assert_eq!(order.address.city, "Bonn");
    assert_eq!(order.tags, ["a", "b"]);
    assert_eq!(order.lines.iter().map(|line| line.count.get()).collect::<Vec<_>>(), [2, 1]);
    assert_eq!(form, Form::default());
}

#[test]
fn lv10_all_invalid_fields_have_errors_at_once() {
    let lines = "lines[0][count]=0&lines[1][count]=256&lines[1][printer]=x&lines[2][count]=";
    let mut form = Form::<Order>::parse(&format!("name=A&size=Huge&tip=NaN&{lines}"));
    assert_eq!(form.take(), None);
    let expected = [
        ("address[city]", "Fill in this field."),
        ("lines[0][count]", "Enter a valid value."),
        ("lines[1][count]", "Enter 255 or less."),
        ("lines[1][printer]", "Enter a valid value."),
        ("lines[2][count]", "Fill in this field."),
        ("name", "Too short."),
        ("size", "Choose one of the options."),
        ("tip", "Enter a number, such as 1500 or 1.5."),
    ];
    assert_eq!(errors(&form), expected);
}

#[test]
fn lv10_a_type_with_its_own_format_hides_no_other_error() {
    #[derive(Deserialize)]
    #[serde(try_from = "String")]
    struct Code;

    impl TryFrom<String> for Code {
        type Error = &'static str;

        fn try_from(text: String) -> Result<Self, Self::Error> {
            if text == "AB-1" { Ok(Code) } else { Err("Unknown code.") }
        }
    }

    #[derive(Deserialize)]
    struct Coupon {
        _a: Code,
        _b: Code,
        _c: u8,
    }

    impl Validate for Coupon {
        const SUBSTITUTES: &'static [&'static str] = &["AB-1"];

        fn reword(_: &str, message: String) -> String {
            message.replace("Fill in this field", "Required")
        }
    }

    let form = Form::<Coupon>::parse("_a=x&_b=&_c=");
    assert_eq!(errors(&form), [("_a", "Unknown code."), ("_b", "Required."), ("_c", "Required.")]);

    #[derive(Deserialize)]
    struct WithoutSubstitute {
        _a: Coupon,
    }

    impl Validate for WithoutSubstitute {}

    let form = Form::<WithoutSubstitute>::parse("_a[_a]=x&_a[_b]=AB-1&_a[_c]=-1");
    assert_eq!(errors(&form), [("_a[_a]", "Unknown code."), ("_a[_c]", "Enter 0 or more.")]);
}

#[test]
fn lv10_input_is_read_as_people_type_it() {
    for (text, number) in [("+5", 5), ("1 000", 1000), ("1\u{a0}000", 1000), ("−3", -3), ("４２", 42)] {
        assert_eq!(number::integer(text, i32::MIN, i32::MAX), Ok(number));
    }
    for (text, number) in [("1,5", 1.5), (".5", 0.5), ("0,125", 0.125), ("1 000,25", 1000.25)] {
        assert_eq!(number::float(text), Ok(number));
    }
    for text in ["12.000", "1,000", "1,000.5", "1 2", "inf", "1e999", "-"] {
        assert!(number::float::<f64>(text).is_err() && number::integer(text, 0, 9).is_err(), "{text}");
    }
    let form = order("note=+a%0D%0Ab+&password=+a+");
    assert_eq!(form.field("note").text(), " a\nb ");
    assert_eq!(form.value().unwrap().note, "a\nb");
    assert_eq!(form.value().unwrap().password.as_deref(), Some(" a "));
}

#[test]
fn lv10_an_unused_field_hides_its_error() {
    let shown =
        |form: Form<Order>| ["name", "address[city]", "size"].map(|n| form.field(n).error().is_some());
    let changed = Form::parse("name=&address[_unused_city]=&address[city]=");
    assert_eq!(restored(&changed), changed);
    assert_eq!(shown(changed), [true, false, false]);
    assert_eq!(shown(Form::parse("")), [true; 3]);
    assert_eq!(shown(restored(&Form::default())), [false; 3]);
    assert!(!order("_unused_tags[]=&tags[]=a").field("tags[]").is_used());
}

#[test]
fn lv10_a_form_from_a_value_has_that_value() {
    let more = "tip=0.1&gift=on&tags[]=a&tags[]=b&lines[0][count]=1&extras[7]=18446744073709551615";
    let value = order(more).take().unwrap();
    let form = restored(&Form::new(&value));
    assert_eq!(form.value(), Some(&value));
    assert_eq!(form.field("tip").text(), "0.1");
    assert_eq!(form.field("tags[1]").text(), "b");
    assert!(!form.field("name").is_used());
}

#[test]
fn lv10_debug_shows_no_typed_text() {
    let mut form = order("");
    form.add_error("name", "Ada is taken.");
    assert_eq!(format!("{form:?}"), r#"Form { invalid: ["name"], .. }"#);
    assert_eq!(format!("{:?}", form.field("name")), r#"Field { name: "name", .. }"#);
}

#[test]
fn lv8_a_saved_form_keeps_its_format_and_has_no_password() {
    let saved = r#"{"$value":"name=A+B&_unused_password=&password="}"#;
    assert_eq!(serde_json::to_string(&Form::<Order>::parse("name=A+B&password=x")).unwrap(), saved);
    assert_eq!(serde_json::from_str::<Form<Order>>(saved).unwrap().field("name").text(), "A B");
}

#[test]
fn lv8_a_kept_form_of_version_2_has_its_record() {
    let record = json!({ "name": " Ada ", "size": "Large", "address": { "city": "" } }).to_string();
    let tokens = Arc::new(throng_web::Tokens::new("a secret key base for this test").unwrap());
    let record = tokens.encrypt("throng live record 1", record).unwrap();
    let edits = json!({ "edited": ["size"], "removed": [], "lists": [], "secrets": [], "lost_record": null });
    let fixture = json!({ "$value": "size=Small", "record": [record], "edits": edits });
    let form = with_records(&tokens, || Form::<Order>::deserialize(&fixture)).unwrap();
    assert_eq!(form.value().map(|order| (&*order.name, &order.size)), Some((" Ada ", &Size::Small)));
    let kept = with_records(&tokens, || json!(form));
    assert!(kept["edits"] == edits && !kept.to_string().contains(" Ada "));
    assert!(Form::<Order>::deserialize(&fixture).unwrap().value().is_none(), "an event brings no record");
}

proptest! {
    #[test]
    fn lv10_any_input_gives_either_a_value_or_errors(
        more in r"((_unused_)?(customer|lines|extras|tags|tip|)(\[(0|count|é|)\]?){0,3}=[01x%]{0,2}&){0,6}"
    ) {
        let form = order(&more);
        prop_assert_eq!(form.value().is_some(), errors(&form).is_empty());
    }
}
