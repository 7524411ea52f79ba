//! The host's functions in a native test. Each test thread has its own state and feeds.

use crate::{data::Feed, Level};
use std::{cell::RefCell, collections::BTreeMap};

const MAX_STATE: usize = 1 << 20;
const ENTRY_OVERHEAD: usize = 32;

thread_local! {
    pub static STATE: RefCell<BTreeMap<String, Vec<u8>>> = RefCell::default();
    pub static FEEDS: RefCell<BTreeMap<String, (Feed, Vec<u8>)>> = RefCell::default();
}

pub fn log(level: Level, line: &str) {
    eprintln!("{level:?}: {line}");
}

pub fn feed_info(name: &str) -> Option<Feed> {
    FEEDS.with_borrow(|feeds| feeds.get(name).map(|feed| feed.0))
}

pub fn feed_read(name: &str) -> Vec<u8> {
    FEEDS.with_borrow(|feeds| feeds[name].1.clone())
}

pub fn state_get(key: &str) -> Vec<u8> {
    STATE.with_borrow(|state| state.get(key).cloned().unwrap_or_default())
}

pub fn state_set(key: &str, value: &[u8]) {
    assert!((1..=255).contains(&key.len()), "invalid state key: it must have 1 to 255 bytes");
    STATE.with_borrow_mut(|state| state.remove(key));
    if !value.is_empty() {
        assert!(key.len() + value.len() + ENTRY_OVERHEAD <= state_free(), "state limit of {MAX_STATE} bytes exceeded");
        STATE.with_borrow_mut(|state| state.insert(key.into(), value.into()));
    }
}

pub fn state_keys(prefix: &str) -> Vec<String> {
    STATE.with_borrow(|state| state.keys().filter(|key| key.starts_with(prefix)).cloned().collect())
}

pub fn state_free() -> usize {
    STATE.with_borrow(|state| state.iter().fold(MAX_STATE, |free, (k, v)| free - k.len() - v.len() - ENTRY_OVERHEAD))
}
