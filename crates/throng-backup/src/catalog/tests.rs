use super::*;

const ONLY_PART: Part = Part { number: 0, is_last: true, bytes: 1, hash: 7 };
const FIRST_PART: Part = Part { is_last: false, ..ONLY_PART };

fn second(number: u64) -> Timestamp {
    Timestamp(number * 1_000_000)
}

/// The id of a point is also its second.
fn base(id: u64) -> Point {
    let time = second(id);
    Point {
        id: PointId(id),
        time,
        began: time,
        changed_after: second(id - 1),
        kind: Kind::Base,
        parent: None,
        base: None,
    }
}

fn increment(id: u64, parent: u64) -> Point {
    Point { kind: Kind::Increment, parent: Some(PointId(parent)), ..base(id) }
}

fn catalog(points: &[Point]) -> Catalog {
    let mut catalog = Catalog::new(StoreId(1));
    for point in points {
        catalog.add(&point.name(ONLY_PART), 1);
    }
    catalog
}

fn restored(catalog: &Catalog, target: Target) -> Vec<u64> {
    catalog.lineage(catalog.choose(target).unwrap().id).unwrap().iter().map(|point| point.id.0).collect()
}

fn expired(catalog: &Catalog, cutoff: u64, newest: u64) -> Vec<u64> {
    catalog
        .expired(second(cutoff), Some(PointId(newest)))
        .iter()
        .map(|name| Point::parse(name).unwrap().0.id.0)
        .collect()
}

#[test]
fn u75_a_further_base_replaces_the_earlier_points_only_when_it_is_complete() {
    let mut catalog =
        catalog(&[base(1), increment(2, 1), Point { base: Some(PointId(3)), ..increment(4, 2) }]);
    catalog.add(&base(3).name(FIRST_PART), 1);
    assert_eq!(restored(&catalog, Target::Latest), [1, 2, 4]);
    assert_eq!(restored(&catalog, Target::Time(second(3))), [1, 2]);
    assert_eq!(expired(&catalog, 0, 4), [3]);
    catalog.add(&base(3).name(Part { number: 1, ..ONLY_PART }), 1);
    assert_eq!(restored(&catalog, Target::Latest), [3, 4]);
}

#[test]
fn u77_the_retention_keeps_the_point_at_its_start_and_the_newest_point() {
    let catalog = catalog(&[base(1), increment(2, 1), base(5), increment(6, 5), increment(7, 6)]);
    assert!(expired(&catalog, 4, 7).is_empty());
    assert_eq!(expired(&catalog, 6, 7), [2, 1]);
    assert_eq!(expired(&catalog, 1_000, 7), [2, 1]);
    // The clock was set back.
    assert!(expired(&catalog, 1_000, 2).is_empty());
}

#[test]
fn u78_a_hole_is_an_error_and_an_interrupted_upload_is_none() {
    let mut catalog =
        catalog(&[base(1), increment(2, 1), Point { kind: Kind::Provisional, ..increment(5, 4) }]);
    catalog.add(&increment(3, 2).name(FIRST_PART), 1);
    assert_eq!(catalog.check(), Ok(()));
    assert_eq!(restored(&catalog, Target::Latest), [1, 2]);
    catalog.add(&increment(6, 3).name(ONLY_PART), 1);
    let error = catalog.choose(Target::Latest).unwrap_err().to_string();
    assert!(
        error
            .contains("03_* (part 1) is missing or has the wrong size; the last good point before it is 0000000000000002"),
        "{error}"
    );
}

#[test]
fn u78_a_takeover_leaves_one_history_and_a_clone_two() {
    let mut catalog = catalog(&[base(1), increment(2, 1), increment(3, 1), increment(5, 3)]);
    assert_eq!(restored(&catalog, Target::Latest), [1, 3, 5]);
    catalog.add(&increment(4, 2).name(ONLY_PART), 1);
    assert!(catalog.choose(Target::Latest).unwrap_err().to_string().starts_with("two copies"));
    assert_eq!(restored(&catalog, Target::Point(PointId(4))), [1, 2, 4]);
}

#[test]
fn u78_the_latest_point_follows_a_clock_that_was_set_back_and_no_cycle() {
    assert_eq!(restored(&catalog(&[base(1), increment(9, 1), increment(5, 9)]), Target::Latest), [1, 9, 5]);
    assert!(catalog(&[increment(1, 2), increment(2, 1)]).check().is_err());
}

#[test]
fn u79_the_end_of_an_undo_includes_no_point_from_after_an_idle_time() {
    let catalog = catalog(&[base(1), increment(2, 1), increment(50, 2), increment(51, 50)]);
    assert_eq!([20, 50].map(|end| catalog.covering(second(end)).unwrap().id.0), [2, 50]);
}

#[test]
fn u78_neither_an_empty_object_nor_a_point_from_a_clock_that_was_ahead_is_chosen() {
    let mut catalog = catalog(&[base(1), base(9_000)]);
    assert!(catalog.choose(Target::Latest).unwrap_err().to_string().contains("later than its upload"));
    catalog.add(&increment(2, 1).name(ONLY_PART), 0);
    assert!(catalog.choose(Target::Time(second(2))).is_err());
}

#[test]
fn u78_the_base_of_a_store_that_was_rolled_back_is_not_chosen_silently() {
    let catalog =
        catalog(&[base(1), increment(2, 1), increment(3, 2), Point { changed_after: second(1), ..base(9) }]);
    assert!(catalog.choose(Target::Latest).unwrap_err().to_string().starts_with("two copies"));
}
