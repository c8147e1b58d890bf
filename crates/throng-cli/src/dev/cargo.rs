//! Finds and builds the program that `cargo run` would run.

use std::{env, path::PathBuf};

use serde::Deserialize;
use tokio::process::Command;

use super::{error::DevError, process_group::ProcessGroup};

pub(super) struct Project {
    pub(super) bin: String,
    pub(super) package_folder: PathBuf,
    pub(super) workspace_folder: PathBuf,
    pub(super) target_folder: PathBuf,
    package_id: String,
}

impl Project {
    pub(super) async fn find(bin: Option<&str>) -> Result<Project, DevError> {
        let output = cargo(&["metadata", "--no-deps", "--format-version=1"]).await?;
        let output = output.ok_or(DevError::NoProject)?;
        let metadata: Metadata = serde_json::from_str(&output).map_err(DevError::CargoOutput)?;
        let (package, bin) = metadata.choose(bin)?;
        Ok(Project {
            bin: bin.to_owned(),
            package_id: package.id.clone(),
            package_folder: package.manifest_path.with_file_name(""),
            workspace_folder: metadata.workspace_root,
            target_folder: metadata.target_directory,
        })
    }

    /// Returns the path of the executable. Cargo prints its progress and the compiler's errors itself.
    pub(super) async fn build(&self) -> Result<PathBuf, DevError> {
        let format = "--message-format=json-render-diagnostics";
        let output = cargo(&["build", "--package", &self.package_id, "--bin", &self.bin, format]).await?;
        let output = output.ok_or(DevError::Build)?;
        let artifact = output.lines().rev().find_map(|line| serde_json::from_str::<Artifact>(line).ok());
        Ok(artifact.ok_or(DevError::NoProgram)?.executable)
    }
}

async fn cargo(arguments: &[&str]) -> Result<Option<String>, DevError> {
    let program = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    ProcessGroup::output(Command::new(program).args(arguments)).await
}

#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
    /// In the folder of a member, only that member.
    workspace_default_members: Vec<String>,
    workspace_root: PathBuf,
    target_directory: PathBuf,
}

impl Metadata {
    fn choose(&self, wanted: Option<&str>) -> Result<(&Package, &str), DevError> {
        let members =
            self.packages.iter().filter(|package| self.workspace_default_members.contains(&package.id));
        let all: Vec<_> = members.flat_map(|package| package.bins().map(move |bin| (package, bin))).collect();
        let mut matching = all.iter().filter(|(package, bin)| {
            wanted.or(package.default_run.as_deref()).is_none_or(|name| name == *bin)
        });
        match (matching.next(), matching.next()) {
            (Some(only), None) => Ok(*only),
            _ if all.is_empty() => Err(DevError::NoProgram),
            _ => Err(DevError::UnclearProgram(all.iter().map(|&(_, bin)| bin.to_owned()).collect())),
        }
    }
}

#[derive(Deserialize)]
struct Package {
    id: String,
    manifest_path: PathBuf,
    default_run: Option<String>,
    targets: Vec<Target>,
}

impl Package {
    fn bins(&self) -> impl Iterator<Item = &str> {
        self.targets.iter().filter(|target| target.kind == ["bin"]).map(|target| target.name.as_str())
    }
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
}

#[derive(Deserialize)]
struct Artifact {
    executable: PathBuf,
}
