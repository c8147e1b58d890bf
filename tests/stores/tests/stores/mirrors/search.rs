//! Search in many scripts, with any typed text.

use throng_test_support::Rng;

use super::desk::*;

#[tokio::test(start_paused = true)]
async fn u88_words_are_found_with_accents_and_in_other_scripts() {
    let desk = Desk::in_memory().await;
    let cases = [
        ("Große Straße in Łódź, Tromsø", "strasse|STRAẞE lodz|tromso|Łódź", "stras"),
        ("cafe\u{301} İstanbul ﬁle Ｗｉｄｅ Acme™", "café|CAFE|istanbul|file wide|acme", "caf"),
        ("我想申请退款，请更新redis配置", "退款|退|redis|配置，退款|更新redis", "款退"),
        ("東京都のﾃﾞｰﾀベース", "東京|データ", "テータ"),
        ("환불을 요청합니다", "환불|요청", "화"),
        ("ขอคืนเงินครับ", "คืนเงิน", "คน"),
        ("मुझे काम चाहिए", "काम", "कीमा"),
        ("ΟΔΌΣ Ёлка", "οδος|елка", "ел"),
        ("كِتَاب שָׁלוֹם", "كتاب|שלום", "كت"),
        ("INV-20417 don't std::fs AND C++", "INV-20417|-20417|don’t|std::fs|AND|c++|\"inv", "inv OR other"),
    ];
    for (id, (text, found, missed)) in (0..).zip(cases) {
        desk.comment(id, [0], text).await;
        for typed in found.split('|') {
            assert_eq!(desk.search(typed).await, [id], "{typed}");
        }
        assert_eq!(desk.search(missed).await, [0_u32; 0], "{missed}");
    }
    assert_eq!(desk.select::<u32>("SELECT ticket FROM words(search_prefix(?))", "lodz Straß").await, [0]);
}

#[tokio::test(start_paused = true)]
async fn u88_no_typed_text_fails_or_leaves_its_scope() {
    let desk = Desk::in_memory().await;
    for (id, org) in (0..).zip(["acme", "Acme", "acme corp", ""]) {
        desk.edit(id, org, "title").await;
        desk.comment(id, [0], "refund").await;
    }
    let sql = "SELECT ticket FROM words(search_words(?1, ?2)) UNION SELECT ticket FROM \
        words(search_prefix(?1, ?2))";
    assert_eq!(desk.select::<u32>(sql, ("refund", "acme")).await, [0]);
    let in_column = "SELECT ticket FROM words('body:' || search_words(?1, ?2))";
    assert_eq!(desk.select::<u32>(in_column, ("refund", "acme")).await, [0]);
    for nothing in ["", " ", "*", "acme", "🙂"] {
        assert_eq!(desk.select::<u32>(sql, (nothing, "acme")).await, [0_u32; 0]);
    }
    let mut rng = Rng::new("u88_no_typed_text");
    let parts = [
        "\"", "'", "(", ")", "*", "^", ":", "-", "\0", " OR ", " NOT ", "NEAR(", "scope", "refund",
        "\u{e000}",
    ];
    for length in (0..300).map(|number| number % 6).chain([20_000]) {
        let mut typed = String::from_iter((0..length).map(|_| rng.one_of(parts)));
        typed.extend(char::from_u32(rng.below(0x2_0000)));
        assert!(matches!(desk.select::<u32>(sql, (&typed, "acme")).await[..], [] | [0]), "{typed:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn u88_stems_match_whole_words_and_refuse_prefixes() {
    let mut desk = Desk::in_memory().await;
    desk.replace_mirror(definition(&SCHEMA.replace("body", "body, tokenize = porter"), &desk.tickets)).await;
    desk.comment(1, [0], "running").await;
    assert_eq!(desk.search("runs").await, [1]);
    assert_fails(
        desk.mirror.query::<u32>("SELECT ticket FROM words(search_prefix(?))", "runn").all().await,
        "`porter`",
    );
}

#[tokio::test(start_paused = true)]
async fn u88_what_is_typed_without_a_space_is_found_as_it_is_written() {
    let desk = Desk::in_memory().await;
    let cases = [
        ("Order AB-1234", "1234 for AB", "AB-1234|AB1234|ab_1234"),
        ("CD5678", "CD-56789", "CD-5678|cd5678"),
        ("ann@mail.example", "mail from ann, for example", "Ann@Mail.example"),
        ("10.0.2.1", "10.1.2.0", "10.0.2.1"),
        ("on 2027-03-01", "on 2027-01-03", "2027-03-01"),
        ("Herr Müller-Lüdenscheid", "Muehle", "mueller|muller|Müller|Mueller-Luedenscheid"),
        ("Schroeder", "Schrader", "Schröder"),
        ("thanks👍🏽", "thanks 👎", "👍|thanks 👍"),
        ("poet", "pot", "poet"),
    ];
    for (id, (text, similar, _)) in (0..).zip(cases) {
        desk.comment(id, [0], text).await;
        desk.comment(100 + id, [0], similar).await;
    }
    for (id, (_, _, found)) in (0..).zip(cases) {
        for typed in found.split('|') {
            assert_eq!(desk.search(typed).await, [id], "{typed}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn u88_no_way_to_write_a_search_escapes_the_folding() {
    let desk = Desk::in_memory().await;
    desk.comment(1, [0], "Große Straße").await;
    for (search, is_found) in [
        ("words(search_words('grosse') || ' AND ' || ?)", true),
        ("words WHERE words = coalesce(?, search_words(''))", true),
        ("words w WHERE w.words MATCH 'body:' || ? || ' OR ' || search_words('')", true),
        ("words WHERE words = ?", false),
        ("\"words\" /* */ (?)", false),
        ("words WHERE ? = words", false),
        ("words WHERE match(?, words)", false),
        ("words WHERE words IN (?)", false),
        ("words WHERE body MATCH ?", false),
        ("(SELECT ticket, words AS hidden FROM words) WHERE hidden MATCH ?", false),
    ] {
        let result =
            desk.mirror.query_unchecked::<u32>(&format!("SELECT ticket FROM {search}"), "Straße").all().await;
        if is_found {
            assert_eq!(*result.unwrap(), [1], "{search}");
        } else {
            assert_fails(result, "search_words(?)");
        }
    }
}
