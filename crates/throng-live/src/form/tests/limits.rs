use super::*;

fn assert_too_large(form: &Form<Order>) {
    assert!(form.value().is_none() && restored(form).value().is_none());
    assert!(form.alert().to_string().contains("too large"));
    assert_eq!(form.field("name").text(), "Ada");
}

#[test]
fn lv10_a_form_has_at_most_a_thousand_fields_beside_their_twins() {
    let row = |row| format!("lines[{row}][_unused_count]=&lines[{row}][count]=1&");
    let rows = |count| order(&(0..count).map(row).collect::<String>());
    assert_eq!(rows(997).value().unwrap().lines.len(), 997);
    assert_too_large(&rows(998));
    assert_too_large(&order(&"_unused_a=&".repeat(3000)));
}

#[test]
fn lv10_a_name_is_nested_at_most_eight_deep() {
    let nested = |depth: usize| order(&format!("a{}=1", "[a]".repeat(depth - 1)));
    assert!(nested(8).value().is_some());
    assert_too_large(&nested(9));
    assert_too_large(&order(&"a".repeat(257)));
}

#[test]
fn lv10_the_passes_over_a_form_are_bounded() {
    let form = order(&(0..900).map(|row| format!("lines[{row}][count]=0&")).collect::<String>());
    assert_eq!(form.errors().count(), 128);
}

#[test]
fn lv10_a_recursive_list_does_not_overflow_the_stack() {
    #[derive(PartialEq, Deserialize)]
    struct List(Vec<List>);

    impl Validate for List {}

    assert!(Form::<List>::parse("0=a").value().is_none());
}

#[test]
fn lv11_the_field_that_exceeds_the_size_limit_has_an_error() {
    let sized = |bytes| order(&format!("note={}", "a".repeat(bytes - VALID.len() - "&note=".len())));
    assert!(sized(texts::BYTES_MAX).value().is_some());
    for form in [sized(texts::BYTES_MAX + 1), order("_unused_note=&_too_large=note")] {
        assert_too_large(&form);
        assert_eq!(form.field("note").error(), Some("This text is too long."));
        assert!(form.field("note").textarea("Note").to_string().contains("data-too-large"));
    }
}
