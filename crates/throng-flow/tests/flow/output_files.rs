//! The sinks that write files.

use std::fs;

use serde::{Deserialize, Serialize};
use throng_flow::{Branch, CsvOutput, Flow, FlowError, input_queue};
use throng_runtime::{Exit, Node, Overflow};

use crate::support::{Folder, Gate, assert_contains, collect, idle};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Note {
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    amount: Option<f32>,
}

fn notes(texts: &[&str]) -> Vec<Note> {
    texts.iter().map(|text| Note { text: (*text).to_owned(), amount: Some(-1.5) }).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn i7_what_a_sink_has_written_is_read_back_also_compressed() {
    let (folder, node) = (Folder::new(), Node::new("test"));
    let notes = notes(&["", " a ", "\"b\", c;\r\nd", "語"].repeat(5_000));
    for name in ["a.csv", "a.csv.gz", "a.csv.ZST", "a.jsonl", "a.jsonl.gz"] {
        let (path, flow) = (folder.0.join(name), Flow::from_iter(notes.clone()).ordered());
        let sink = if name.contains("csv") { flow.write_csv(&path) } else { flow.write_json_lines(&path) };
        sink.run(&node).await.unwrap();
        assert_eq!(fs::metadata(&path).unwrap().len() < 100_000, name.len() > 7);
        assert!(collect(Flow::<Note>::records(path).ordered()).await == notes, "{name}");
    }
    assert_eq!(folder.names().len(), 5);
}

#[tokio::test(start_paused = true)]
async fn i7_a_file_gets_its_name_only_when_the_whole_pipeline_has_succeeded() {
    let (folder, node) = (Folder::new(), Node::new("test"));
    let path = folder.write("out.jsonl", "old");
    let job = |gate: &Gate, result: Result<(), &'static str>| {
        let (gate, file) = (gate.clone(), Branch::new(|flow| flow.write_json_lines(&path)));
        let other = move |_| {
            let gate = gate.clone();
            async move { (gate.pass().await, result).1 }
        };
        Flow::from_iter([1]).broadcast([file, Branch::new(|flow| flow.for_each(1, other))])
    };
    let is_unchanged = || folder.names() == ["out.jsonl"] && folder.read("out.jsonl") == "old";
    assert!(job(&Gate::opened(), Err("failed")).run(&node).await.is_err() && is_unchanged());

    let (logged, _guard) = throng_test_support::Log::capture();
    let stopped = node.start(job(&Gate::closed(), Ok(()))).await.unwrap();
    idle().await;
    assert_eq!((folder.names().len(), folder.read("out.jsonl")), (2, "old".to_owned()));
    node.stop(stopped, Exit::Shutdown, None).await.unwrap();
    assert!(is_unchanged() && logged.text().contains("its files were not written"));

    // The file of a program that was killed.
    folder.write(".out.jsonl.0123456789abcdef.partial", "half");
    let gate = Gate::closed();
    let finished = node.start(job(&gate, Ok(()))).await.unwrap();
    idle().await;
    job(&Gate::opened(), Ok(())).run(&node).await.unwrap();
    assert_eq!(folder.names().len(), 2, "the file of a running pipeline is no leftover");
    gate.open();
    node.wait(finished).await;
    assert_eq!((folder.names().len(), folder.read("out.jsonl")), (1, "1\n".to_owned()));
}

#[tokio::test]
async fn i7_a_file_that_cannot_be_written_fails_the_flow_even_if_failures_are_skipped() {
    let (folder, node) = (Folder::new(), Node::new("test"));
    let mut cases = vec![(folder.0.join("missing/a.csv"), "does not exist"), (folder.0.clone(), "directory")];
    cases.extend(cfg!(target_os = "linux").then(|| ("/dev/full".into(), "No space left")));
    for (path, cause) in cases {
        let error =
            Flow::from_iter(0..).write_csv(path).skip_failures(usize::MAX).run(&node).await.unwrap_err();
        assert!(matches!(error, FlowError::Write { .. }) && error.to_string().contains(cause), "{error}");
    }
    let path = folder.0.join("a.csv");
    let twice = Flow::from_iter([1])
        .write_csv(folder.0.join("..").join(folder.0.file_name().unwrap()).join("a.csv"))
        .rejected_output(|flow| flow.write_csv(&path));
    assert_contains(&twice.run(&node).await.unwrap_err().to_string(), "two sinks write");
    let endless = input_queue::<u8>(1, Overflow::Block)
        .1
        .for_each(1, async |_| ())
        .rejected_output(|flow| flow.write_csv(&path));
    assert_contains(
        &endless.run(&node).await.unwrap_err().to_string(),
        "an infinite pipeline cannot write a file",
    );
}

#[cfg(unix)]
#[tokio::test]
async fn i7_a_replaced_file_keeps_its_permissions_and_its_link() {
    use std::os::unix::fs::{PermissionsExt, symlink};

    let folder = Folder::new();
    let (target, link) = (folder.write("target", "old"), folder.0.join("link"));
    fs::set_permissions(&target, fs::Permissions::from_mode(0o600))
        .and_then(|()| symlink(&target, &link))
        .unwrap();
    Flow::from_iter([1]).write_csv(&link).run(&Node::new("test")).await.unwrap();
    assert!(
        link.is_symlink()
            && folder.read("target") == "1\n"
            && target.metadata().unwrap().permissions().mode() & 0o777 == 0o600
    );
}

#[tokio::test]
async fn i8_text_that_a_spreadsheet_would_run_stays_text() {
    let (folder, node) = (Folder::new(), Node::new("test"));
    let mut notes = notes(&["=1+1", "+47 1", "-a", "@x", " =1", "\t1", "a;=1", "a=1"]);
    notes.insert(1, Note { text: "short".into(), amount: None });
    let (path, flow) = (folder.0.join("a.csv"), Flow::from_iter(notes).ordered());
    let result = flow.write_csv(&path).skip_failures(1).run(&node).await.unwrap();
    let cells = ["'=1+1", "'+47 1", "'-a", "'@x", "\"' =1\"", "\"'\t1\"", "\"a;=1\"", "a=1"];
    assert_eq!(
        folder.read("a.csv"),
        format!("text,amount\n{}", cells.map(|cell| format!("{cell},-1.5\n")).concat())
    );
    assert_eq!(result.failures[0].reason(), "the file has 2 columns, but the row has 1");

    let output = || CsvOutput::new(&path).delimiter(';').header(["a", "b"]).byte_order_mark().keep_formulas();
    for (rows, expected) in [(vec![("=1", 2)], "\u{feff}a;b\n=1;2\n"), (vec![], "\u{feff}a;b\n")] {
        Flow::from_iter(rows).write_csv(output()).run(&node).await.unwrap();
        assert_eq!(folder.read("a.csv"), expected);
    }
}

#[tokio::test]
async fn i7_no_value_is_written_into_another_column_or_line() {
    #[derive(Clone, Serialize)]
    struct Sparse {
        #[serde(skip_serializing_if = "Option::is_none")]
        a: Option<u8>,
        #[serde(skip_serializing_if = "Option::is_none")]
        b: Option<u8>,
    }
    let (folder, node) = (Folder::new(), Node::new("test"));
    let (path, rows) =
        (folder.0.join("out"), [Sparse { a: Some(1), b: None }, Sparse { a: None, b: Some(2) }]);
    let error = Flow::from_iter(rows).ordered().write_csv(&path).run(&node).await.unwrap_err();
    assert_contains(&error.to_string(), r#"the file has the columns "a", but the row has "b""#);

    let nested = Flow::from_iter([("key", notes(&["a\nb"]).remove(0))]);
    nested.write_csv(CsvOutput::new(&path).header(["k", "t", "a"])).run(&node).await.unwrap();
    assert_eq!(folder.read("out"), "k,t,a\nkey,\"a\nb\",-1.5\n");

    let indented = serde_json::value::RawValue::from_string("[\n1]".into()).unwrap();
    Flow::from_iter([indented]).write_json_lines(&path).run(&node).await.unwrap();
    assert_eq!(folder.read("out"), "[ 1]\n");
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn i7_a_link_to_an_open_file_is_appended_to() {
    use std::os::fd::AsRawFd;

    let folder = Folder::new();
    let (file, link) = (fs::File::open(folder.write("log", "old\n")).unwrap(), folder.0.join("link"));
    std::os::unix::fs::symlink(format!("/proc/self/fd/{}", file.as_raw_fd()), &link).unwrap();
    Flow::from_iter([1]).write_csv(link).run(&Node::new("test")).await.unwrap();
    assert_eq!(folder.read("log"), "old\n1\n");
}

#[tokio::test(start_paused = true)]
async fn i7_an_output_that_a_later_run_would_read_as_input_is_a_warning() {
    let (log, _guard) = throng_test_support::Log::capture();
    let (inputs, outputs, node) = (Folder::new(), Folder::new(), Node::new("test"));
    let input = inputs.write("in.jsonl", "1\n");
    let pattern = inputs.0.join("*.jsonl");
    let cases = [
        (&inputs.0, outputs.0.join("out.jsonl"), 0),
        (&input, input.clone(), 0),
        (&pattern, inputs.0.join("out.txt"), 0),
        (&inputs.0, inputs.0.join("out.jsonl"), 1),
        (&pattern, inputs.0.join("out.jsonl"), 2),
    ];
    for (source, output, warnings) in cases {
        let flow = Flow::<u32>::json_lines(source).write_json_lines(&output);
        flow.name(format!("copy {warnings}")).run(&node).await.unwrap();
        assert_eq!(log.lines_with("among its inputs").len(), warnings, "{source:?} to {output:?}");
    }
}
