//! Serializes times as milliseconds since 1970, and durations as milliseconds.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::DeserializeOwned};

pub(crate) trait Milliseconds: Copy {
    type Encoded: Serialize + DeserializeOwned;

    fn encode(self) -> Self::Encoded;
    fn decode(encoded: Self::Encoded) -> Self;
}

pub(crate) fn serialize<S: Serializer>(time: &impl Milliseconds, serializer: S) -> Result<S::Ok, S::Error> {
    time.encode().serialize(serializer)
}

pub(crate) fn deserialize<'de, T: Milliseconds, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    T::Encoded::deserialize(deserializer).map(T::decode)
}

impl Milliseconds for Duration {
    type Encoded = u64;

    fn encode(self) -> u64 {
        self.as_millis().try_into().unwrap_or(u64::MAX)
    }

    fn decode(encoded: u64) -> Duration {
        Duration::from_millis(encoded)
    }
}

impl Milliseconds for SystemTime {
    type Encoded = u64;

    fn encode(self) -> u64 {
        self.duration_since(UNIX_EPOCH).unwrap_or_default().encode()
    }

    fn decode(encoded: u64) -> SystemTime {
        UNIX_EPOCH + Duration::decode(encoded)
    }
}

/// A rate.
impl Milliseconds for (u32, Duration) {
    type Encoded = (u32, u64);

    fn encode(self) -> (u32, u64) {
        (self.0, self.1.encode())
    }

    fn decode((starts, period): (u32, u64)) -> Self {
        (starts, Duration::decode(period))
    }
}

impl<T: Milliseconds> Milliseconds for Option<T> {
    type Encoded = Option<T::Encoded>;

    fn encode(self) -> Self::Encoded {
        self.map(T::encode)
    }

    fn decode(encoded: Self::Encoded) -> Self {
        encoded.map(T::decode)
    }
}
