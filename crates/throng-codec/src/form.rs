//! The forms in which a value is encoded.

use crate::error::{Cause, Error};

pub(crate) const NIL: u8 = 0xc0;
/// MessagePack never uses this byte. It begins the extended form, and marks a `Some` within it.
pub(crate) const MARK: u8 = 0xc1;
const EXTENDED_VERSION: u8 = 1;
/// The name by which `serde_json` marks a `RawValue`.
pub(crate) const RAW_VALUE: &str = "$serde_json::private::RawValue";
/// The name by which a type asks for an extension type of MessagePack: a tag and bytes.
pub(crate) const EXTENSION: &str = "_ExtStruct";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// The plain form of messages: types such as `IpAddr` are binary.
    Compact,
    /// The plain form of stored values: types such as `IpAddr` are text.
    Readable,
    Extended,
}

impl Form {
    #[inline]
    pub(crate) fn write_header(self, bytes: &mut Vec<u8>) {
        if self == Form::Extended {
            bytes.extend([MARK, EXTENDED_VERSION]);
        }
    }

    /// Returns the form of the bytes, and the bytes after its header. Bytes without a header have this form.
    #[inline]
    pub(crate) fn split_header(self, bytes: &[u8]) -> Result<(Form, &[u8]), Error> {
        match bytes {
            [MARK, EXTENDED_VERSION, rest @ ..] => Ok((Form::Extended, rest)),
            [MARK, version, ..] => Err(Cause::LaterVersion(*version).into()),
            _ => Ok((self, bytes)),
        }
    }
}
