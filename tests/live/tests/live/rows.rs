//! Each value and each error of a list stays at its row.

use serde::Deserialize;
use throng::live::{Form, FormErrors, Validate};

#[derive(Deserialize)]
struct Scores {
    points: Vec<u8>,
    bonuses: Vec<Option<u8>>,
}

impl Validate for Scores {
    fn validate(&self, errors: &mut FormErrors) {
        for (position, points) in self.points.iter().enumerate() {
            errors.check(&format!("points[{position}]"), *points < 10, format!("{points} is too much."));
        }
    }
}

#[test]
fn lv10_errors_stay_at_their_rows_after_a_missing_or_blank_row() {
    for text in ["points[1]=11&points[2]=x&points[3]=33", "points[]=&points[]=11&points[]=x&points[]=33"] {
        let form = Form::<Scores>::parse(text);
        let errors = [0, 1, 2, 3].map(|row| form.field(format!("points[{row}]")).error().unwrap_or_default());
        assert_eq!(errors, ["", "11 is too much.", "Enter a whole number.", "33 is too much."]);
    }
    assert_eq!(Form::<Scores>::parse("bonuses[]=&bonuses[]=2").value().unwrap().bonuses, [None, Some(2)]);
}
