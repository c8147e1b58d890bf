//! Embedded files, and what production requires beyond the types of the settings.

use serde::Deserialize;
use throng_config::{ConfigError, EmbeddedFolder, Secret, Sources};

const DEV_KEY: &str = "this key is for development and is no secret";
const KEY: &str = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFG";

#[derive(Debug, Deserialize)]
struct Settings {
    port: u16,
    key: Secret,
    #[serde(default)]
    seeds: Vec<String>,
}

fn load(variables: &[(&str, &str)]) -> Result<Settings, ConfigError> {
    let dev = "key = 'this key is for development and is no secret'";
    Sources::of("shop")
        .embedded(EmbeddedFolder::new("../config", ["port = 4000", dev, "port = 'wrong'", "port = 80"]))
        .secret_in_prod("key")
        .required_in_prod("seeds")
        .check("seeds", |seeds: Vec<String>| {
            seeds
                .iter()
                .find(|seed| !seed.contains(':'))
                .map_or(Ok(()), |seed| Err(format!("the seed {seed} has no port")))
        })
        .environment(variables.iter().copied())
        .load()
}

fn mistakes_in_prod(variables: &[(&str, &str)]) -> Vec<String> {
    let error = load(&[&[("THRONG_ENV", "prod")], variables].concat()).unwrap_err();
    error.mistakes().iter().map(ToString::to_string).collect()
}

#[test]
fn j15_embedded_files_are_chosen_by_the_mode_and_errors_name_them() {
    let dev = load(&[("THRONG_ENV", "dev")]).unwrap();
    assert_eq!((dev.port, dev.key.expose()), (4000, DEV_KEY));
    let prod = load(&[("THRONG_ENV", "prod"), ("SHOP__KEY", KEY), ("SHOP__SEEDS", "a:1, b:1")]).unwrap();
    assert_eq!((prod.port, prod.key.expose(), prod.seeds.len()), (80, KEY, 2));
    let error = load(&[("THRONG_ENV", "test")]).unwrap_err().to_string();
    assert!(error.contains("  config/test.toml:1: `port`"), "{error}");
}

#[test]
fn j14_production_names_the_variables_of_missing_and_empty_keys() {
    let expected = [
        "`key` is missing; in production, set SHOP__KEY (generate a value with `throng secret`)",
        "`seeds` is missing; in production, set SHOP__SEEDS",
    ];
    assert_eq!(mistakes_in_prod(&[]), expected);
    for empty in ["", " ", "[]", ",", "\"\""] {
        assert_eq!(mistakes_in_prod(&[("SHOP__KEY", ""), ("SHOP__SEEDS", empty)]), expected, "{empty:?}");
    }
    let near = mistakes_in_prod(&[("SHOP__KEY", KEY), ("SHOP_SEEDS", "a:1")]);
    assert_eq!(near, ["`seeds` is missing; in production, set SHOP__SEEDS instead of SHOP_SEEDS"]);
}

#[test]
fn j14_production_refuses_the_development_key_and_short_secrets() {
    let with_key = |key| mistakes_in_prod(&[("SHOP__KEY", key), ("SHOP__SEEDS", "a:1")]).join("\n");
    assert!(with_key(DEV_KEY).starts_with("SHOP__KEY: `key` is the key for development"));
    for short in [&KEY[..31], "1e40"] {
        assert!(with_key(short).starts_with("SHOP__KEY: `key` has fewer than 32 characters"), "{short}");
    }
}

#[test]
fn j15_a_failed_check_is_listed_with_all_other_mistakes_and_without_its_value() {
    let mistakes = mistakes_in_prod(&[("SHOP__PORT", "eighty"), ("SHOP__SEEDS", "a:1,the-seed-host")]);
    assert_eq!(mistakes.len(), 3, "{mistakes:?}");
    assert!(mistakes.contains(&"SHOP__SEEDS: `seeds`: the seed … has no port".to_owned()), "{mistakes:?}");
}

#[test]
fn j14_a_missing_key_is_named_by_the_variable_that_the_program_has_chosen() {
    let sources = Sources::of("shop").variable("PORT", "port").required_in_prod("port");
    let error = sources.environment([("THRONG_ENV", "prod")]).load::<Settings>().unwrap_err().to_string();
    assert!(error.contains("`port` is missing; in production, set PORT"), "{error}");
}
