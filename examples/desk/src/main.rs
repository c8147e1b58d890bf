//! The program. See README.md.

fn main() -> std::process::ExitCode {
    desk::app().run()
}
