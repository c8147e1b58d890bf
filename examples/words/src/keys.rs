//! Reads single keys from standard input.

use std::{
    io::{self, Read},
    thread,
};

#[cfg(unix)]
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

/// While it exists, a Unix terminal passes on keys without waiting for Enter.
pub(crate) struct Keys {
    #[cfg(unix)]
    modes: Option<Termios>,
}

impl Keys {
    pub(crate) fn listen(on_key: fn()) -> Self {
        let keys = Self {
            #[cfg(unix)]
            modes: tcgetattr(io::stdin()).ok().inspect(|modes| {
                let mut single_keys = modes.clone();
                single_keys.local_modes -= LocalModes::ICANON | LocalModes::ECHO;
                set_modes(&single_keys);
            }),
        };
        thread::spawn(move || {
            // One key may be several bytes.
            while io::stdin().read(&mut [0; 64]).is_ok_and(|count| count > 0) {
                on_key();
            }
        });
        keys
    }
}

#[cfg(unix)]
impl Drop for Keys {
    fn drop(&mut self) {
        self.modes.iter().for_each(set_modes);
    }
}

#[cfg(unix)]
fn set_modes(modes: &Termios) {
    // If this fails, keys need Enter.
    let _ = tcsetattr(io::stdin(), OptionalActions::Now, modes);
}
