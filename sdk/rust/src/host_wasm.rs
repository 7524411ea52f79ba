//! The host's functions. The calls are safe because each pointer comes with the size of its buffer, and the host keeps
//! none of them.

use crate::{data::Feed, truncate, Level};

mod import {
    #[link(wasm_import_module = "rowel")]
    extern "C" {
        pub fn log(level: i32, line: *const u8, size: usize);
        pub fn feed_info(name: *const u8, size: usize, info: *mut super::Feed) -> i32;
        pub fn feed_read(name: *const u8, size: usize, buffer: *mut u8, capacity: usize) -> usize;
        pub fn state_get(key: *const u8, size: usize, buffer: *mut u8, capacity: usize) -> usize;
        pub fn state_keys(prefix: *const u8, size: usize, buffer: *mut u8, capacity: usize) -> usize;
        pub fn state_set(key: *const u8, size: usize, value: *const u8, value_size: usize);
        pub fn state_free() -> usize;
    }

    #[link(wasm_import_module = "wasi_snapshot_preview1")]
    extern "C" {
        pub fn fd_write(fd: i32, vectors: *const [usize; 2], count: usize, written: *mut usize) -> i32;
    }
}

/// Writes panics to standard error, where the host looks for the cause of a trap.
pub fn report_panics() {
    std::panic::set_hook(Box::new(|info| {
        let payload = info.payload();
        let text = payload.downcast_ref::<String>().map(String::as_str).or(payload.downcast_ref::<&str>().copied());
        // The host keeps one line of 200 bytes, which must include the location.
        let message = truncate(text.unwrap_or_default(), 140).replace('\n', " ");
        let line = format!("panic: {message} at {}\n", info.location().map(ToString::to_string).unwrap_or_default());
        unsafe { import::fd_write(2, &[line.as_ptr() as usize, line.len()], 1, &mut 0) };
    }));
}

pub fn log(level: Level, line: &str) {
    unsafe { import::log(level as i32, line.as_ptr(), line.len()) }
}

pub fn feed_info(name: &str) -> Option<Feed> {
    let mut info = Feed::default();
    (unsafe { import::feed_info(name.as_ptr(), name.len(), &mut info) } != 0).then_some(info)
}

pub fn feed_read(name: &str) -> Vec<u8> {
    fetch(|buffer, capacity| unsafe { import::feed_read(name.as_ptr(), name.len(), buffer, capacity) })
}

pub fn state_get(key: &str) -> Vec<u8> {
    fetch(|buffer, capacity| unsafe { import::state_get(key.as_ptr(), key.len(), buffer, capacity) })
}

pub fn state_set(key: &str, value: &[u8]) {
    unsafe { import::state_set(key.as_ptr(), key.len(), value.as_ptr(), value.len()) }
}

pub fn state_keys(prefix: &str) -> Vec<String> {
    let list = fetch(|buffer, capacity| unsafe { import::state_keys(prefix.as_ptr(), prefix.len(), buffer, capacity) });
    let (mut keys, mut rest) = (Vec::new(), &list[..]);
    while let Some((&size, tail)) = rest.split_first() {
        keys.push(String::from_utf8_lossy(&tail[..size.into()]).into());
        rest = &tail[size.into()..];
    }
    keys
}

pub fn state_free() -> usize {
    unsafe { import::state_free() }
}

/// Calls a host function, and again with a larger buffer if the result does not fit.
fn fetch(read: impl Fn(*mut u8, usize) -> usize) -> Vec<u8> {
    const GUESS: usize = 64;
    let mut buffer = vec![0; GUESS];
    let size = read(buffer.as_mut_ptr(), GUESS);
    buffer.resize(size, 0);
    if size > GUESS {
        read(buffer.as_mut_ptr(), size);
    }
    buffer
}
