//! The plugin's replicated state and data feeds: see docs/plugins/data.md. They require the inputs `"state"` and
//! `"feed:NAME"`, and are not available in `Plugin::new`.

use crate::host;

/// The description of a feed.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[repr(C)]
pub struct Feed {
    /// A hash of the content, never 0. Parse the feed again only when it changes.
    pub version: u64,
    /// The time of the last upload, in Unix milliseconds.
    pub updated: i64,
    /// In bytes.
    pub size: i64,
}

/// Describes a feed without copying it.
pub fn feed(name: &str) -> Option<Feed> {
    host::feed_info(name)
}

/// Returns the content of a feed.
pub fn read_feed(name: &str) -> Option<Vec<u8>> {
    feed(name).map(|_| host::feed_read(name))
}

/// Returns the value of a key.
pub fn get(key: &str) -> Option<Vec<u8>> {
    Some(host::state_get(key)).filter(|value| !value.is_empty())
}

/// Stores a value; an empty one deletes the key. Exceeding a limit fails the call.
pub fn set(key: &str, value: impl AsRef<[u8]>) {
    host::state_set(key, value.as_ref());
}

/// Returns the keys that start with a prefix, sorted.
pub fn keys(prefix: &str) -> Vec<String> {
    host::state_keys(prefix)
}

/// Returns the bytes by which the state can grow.
pub fn free() -> usize {
    host::state_free()
}
