//! The program. See README.md.

fn main() -> std::process::ExitCode {
    delivery::app::app().run()
}
