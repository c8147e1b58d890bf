//! Reads a scenario and its data file. An error names the file and the line.

use std::{
    env,
    fs::File,
    io::{self, BufRead, BufReader, Read},
    path::Path,
};

use serde_json::Value;

use super::{
    ClientPlan, Scenario, Stages, Variables, kinds_by_weight,
    lines::{Lines, NOT_UTF8},
    parse::{Surroundings, parse},
};
use crate::{target::Target, text};

const SCENARIO_MIB_MAX: u64 = 16;
const DATA_MIB_MAX: u64 = 1_024;

/// `url` and `stages` replace those of the scenario.
pub(crate) fn read(
    path: &Path,
    url: Option<&str>,
    allowed_host: Option<&str>,
    stages: Option<Stages>,
) -> Result<Scenario, String> {
    let target = url
        .map(|url| Target::parse(url, allowed_host))
        .transpose()
        .map_err(|error| format!("--url: {error}"))?;
    let text = read_text(path)?;
    let at = |offset, message: String| located(path, text::line_at(text.as_bytes(), offset), &message);
    let surroundings = Surroundings { target, allowed_host, variable: &|name| env::var(name).ok() };
    let (mut scenario, data) =
        parse(&text, surroundings).map_err(|mistake| at(mistake.offset, mistake.message))?;
    if let Some(stages) = stages {
        scenario.stages = stages;
    }
    let kinds = kinds_by_weight(scenario.kinds.iter().map(|kind| kind.weight).collect());
    let plan = |(client, kind)| ClientPlan { kind, variables: Variables { client, ..Variables::default() } };
    scenario.clients = (1..).zip(kinds).take(scenario.stages.clients_max()).map(plan).collect();
    scenario.files.push(path.to_owned());
    if let Some((name, offset)) = data {
        let path = path.with_file_name(name);
        let file = open(&path, DATA_MIB_MAX).map_err(|error| at(offset, error))?;
        let lines = Lines::new(file).map_err(|error| at(offset, unreadable(&path, &error)))?;
        add_data(&mut scenario, &path, lines)?;
        scenario.files.push(path);
    }
    Ok(scenario)
}

/// Each client gets the next line that is not empty. The rest of the file is not read.
fn add_data(scenario: &mut Scenario, path: &Path, mut lines: Lines<impl BufRead>) -> Result<(), String> {
    let needed = scenario.clients.len();
    for (found, client) in scenario.clients.iter_mut().enumerate() {
        let too_short =
            || format!("{} needs a line for each of the {needed} clients, and has {found}", path.display());
        let line = lines.next_filled().map_err(|error| located(path, lines.number, &error.to_string()))?;
        let number = lines.number;
        let data = serde_json::from_str(&line.ok_or_else(too_short)?)
            .map_err(|error| format!("it is not valid JSON at column {}", error.column()));
        let data = data.and_then(|data: Value| {
            data.is_object()
                .then_some(data)
                .ok_or_else(|| "this line has another type of JSON value".to_owned())
        });
        let data = data.map_err(|cause| {
            located(
                path,
                number,
                &format!(r#"each line has to be a JSON object such as {{"token": "…"}}, but {cause}"#),
            )
        })?;
        if let Some(field) =
            scenario.kinds[client.kind].templates().find_map(|template| template.missing_data(&data))
        {
            return Err(located(path, number, &format!("the line has no field `{field}`")));
        }
        client.variables.data = data;
    }
    Ok(())
}

fn read_text(path: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    open(path, SCENARIO_MIB_MAX)?.read_to_end(&mut bytes).map_err(|error| unreadable(path, &error))?;
    check_size(path, bytes.len() as u64, SCENARIO_MIB_MAX)?;
    text::decode(&bytes).map_err(|line| located(path, line, NOT_UTF8))
}

/// A pipe has no size, so the reader ends one byte after the limit.
fn open(path: &Path, mib_max: u64) -> Result<impl BufRead + use<>, String> {
    let file = File::open(path).map_err(|error| unreadable(path, &error))?;
    check_size(path, file.metadata().map_err(|error| unreadable(path, &error))?.len(), mib_max)?;
    Ok(BufReader::new(file.take((mib_max << 20) + 1)))
}

fn check_size(path: &Path, bytes: u64, mib_max: u64) -> Result<(), String> {
    if bytes > mib_max << 20 {
        return Err(format!("{} exceeds the limit of {mib_max} MiB", path.display()));
    }
    Ok(())
}

fn unreadable(path: &Path, error: &io::Error) -> String {
    format!("cannot read {}: {error}", path.display())
}

fn located(path: &Path, line: usize, message: &str) -> String {
    format!("{}, line {line}: {message}", path.display())
}
