//! The program, as a user runs it.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::{
    fs,
    path::{Path, PathBuf},
    process::{self, Child, Command, Output, Stdio},
};

/// A working directory that is removed when this is dropped.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("sales-{}-{name}", process::id()));
        fs::create_dir_all(path.join("in")).unwrap();
        Self(path)
    }

    /// Runs the program with at most 256 open files.
    fn start(&self, arguments: &str) -> Child {
        let mut command = Command::new("sh");
        command.args([
            "-c",
            &format!("ulimit -n 256 && exec \"$0\" {arguments}"),
            env!("CARGO_BIN_EXE_sales"),
        ]);
        // glibc keeps freed memory for each thread, up to a limit that a short run does not reach.
        command.env("MALLOC_ARENA_MAX", "1");
        command.current_dir(&self.0).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    fn run(&self, arguments: &str) -> Output {
        self.start(arguments).wait_with_output().unwrap()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.0).unwrap();
    }
}

/// The rows that were read, the files, the rows that were written, their sales, and the rejected rows.
fn counts(output: &Output) -> Vec<usize> {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).split_whitespace().filter_map(|word| word.parse().ok()).collect()
}

#[test]
fn without_arguments_it_generates_files_and_accounts_for_every_row() {
    let folder = Folder::new("samples");
    let [read, files, written, summed, rejected] =
        counts(&folder.run("--sample-files 400 --sample-megabytes 2"))[..]
    else {
        panic!("five counts are expected")
    };
    assert!(files == 400 && rejected > 0 && read == summed + rejected);
    assert_eq!(
        [written + 1, rejected + 1],
        ["revenue.csv", "rejected.csv"].map(|name| folder.read(name).lines().count())
    );
}

#[test]
fn days_are_local_and_rejected_rows_have_their_file_line_and_reason() {
    let folder = Folder::new("local");
    let spreadsheet = "\u{feff}March;;\r\nShop;Sold At;Amount\r\n=1+1;2026-03-29 23:59;1,50\r\nLyon;2026-03-28T23:00:00Z;many\r\n";
    fs::write(folder.0.join("in/a.csv"), spreadsheet).unwrap();
    let sale = |at| format!(r#"{{"shop": "Lyon", "sold_at": "{at}", "amount": -2}}"#);
    let times = ["2026-03-28T23:00:00Z", "2026-03-29T21:59:59Z", "2026-03-29T22:00:00Z"];
    fs::write(folder.0.join("in/b.jsonl"), times.map(sale).join("\n")).unwrap();
    assert_eq!(counts(&folder.run("in")), [5, 2, 3, 4, 1]);
    let revenue =
        "day,shop,sales,revenue\n2026-03-29,'=1+1,1,1.50\n2026-03-29,Lyon,2,-4.00\n2026-03-30,Lyon,1,-2.00\n";
    assert_eq!(folder.read("revenue.csv"), revenue);
    let rejected = folder.read("rejected.csv");
    assert!(
        rejected.contains(r#"in/a.csv,4,records,1,"column `Amount` is ""many"": it is not a number""#),
        "{rejected}"
    );

    fs::write(folder.0.join("in/c.csv"), "shop,amount\nLyon,1\n").unwrap();
    let failed = folder.run("in");
    let error = String::from_utf8_lossy(&failed.stderr);
    assert!(
        !failed.status.success() && error.contains("in/c.csv") && error.contains("no column `sold_at`"),
        "{error}"
    );
    assert_eq!(
        (folder.read("revenue.csv"), fs::read_dir(&folder.0).unwrap().count()),
        (revenue.to_owned(), 3)
    );
}

#[test]
fn i3_dates_of_spreadsheets_and_quoted_amounts_give_the_result_of_a_clean_file() {
    let folder = Folder::new("dates");
    let times = ["14.03.2026 10:30:00", "2026/03/14 10:30:00", "14 Mar 2026 10:30:00", "03/04/2026"];
    let rows = times.map(|time| format!("Lyon,{time},1\n")).concat();
    fs::write(folder.0.join("in/a.csv"), format!("shop,sold_at,amount\n{rows}")).unwrap();
    let quoted = r#"{"shop": "Lyon", "sold_at": "2026-03-14 10:30", "amount": "19.99"}"#;
    fs::write(folder.0.join("in/b.jsonl"), quoted).unwrap();
    let march = "day,shop,sales,revenue\n2026-03-14,Lyon,4,22.99\n";

    assert_eq!(counts(&folder.run("in")), [5, 2, 1, 4, 1]);
    assert_eq!(folder.read("revenue.csv"), march);
    assert!(folder.read("rejected.csv").contains("--day-first or --month-first"));

    assert_eq!(counts(&folder.run("in --day-first")), [5, 2, 2, 5, 0]);
    assert_eq!(folder.read("revenue.csv"), format!("{march}2026-04-03,Lyon,1,1.00\n"));
}

#[test]
fn names_that_look_the_same_are_one_shop() {
    let folder = Folder::new("names");
    let names = ["Le Caf\u{e9}", "Le Cafe\u{301}", "Le\u{a0}Caf\u{e9}", "Le  Caf\u{e9}\u{200b}"];
    let rows = names.map(|name| format!("{name},2026-03-14 10:30,1\n")).concat();
    fs::write(folder.0.join("in/a.csv"), format!("shop,sold_at,amount\n{rows}")).unwrap();
    assert_eq!(counts(&folder.run("in")), [4, 1, 1, 4, 0]);
    assert_eq!(folder.read("revenue.csv"), "day,shop,sales,revenue\n2026-03-14,Le Caf\u{e9},4,4.00\n");
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs 1 GB of disk and an optimized build"]
fn a_gigabyte_in_10_000_files_needs_the_memory_of_100_megabytes() {
    let peak_kibibytes = |files: u64, megabytes: u64| {
        let folder = Folder::new("memory");
        sales::samples::write(&folder.0.join("samples"), files, megabytes * 1_000_000, |_| ()).unwrap();
        let (program, mut peak) = (folder.start("samples"), 0_u64);
        // The line is missing once the program has ended.
        let status = || fs::read_to_string(format!("/proc/{}/status", program.id())).ok();
        while let Some(kibibytes) =
            status().and_then(|text| text.split("VmHWM:").nth(1)?.split_whitespace().next()?.parse().ok())
        {
            peak = kibibytes;
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        let counts = counts(&program.wait_with_output().unwrap());
        assert_eq!(counts[0], counts[3] + counts[4]);
        println!("{megabytes} MB in {files} files: {} rows, at most {peak} KiB", counts[0]);
        peak
    };
    let (small, large) = (peak_kibibytes(1_000, 100), peak_kibibytes(10_000, 1_000));
    // The names of 9,000 further files need about one megabyte.
    assert!(large < small + 4_096);
}
