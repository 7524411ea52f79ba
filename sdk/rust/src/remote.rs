//! The client for the compiled plugin that `rowel plugin test` serves. The protocol is that of Go's sdktest.

use crate::host::{FEEDS, STATE};
use crate::{data, Json};
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// Makes one call with this thread's state and feeds, and applies its state changes.
pub fn call(url: &str, config: &str, request: &[u8]) -> Vec<u8> {
    let question = Json::object([("config", config.into()), ("request", to_base64(request)), ("data", current_data())]);
    let response = post(url, &question.to_string()).expect("call the compiled plugin");
    let (head, body) = response.split_once("\r\n\r\n").expect("an HTTP response");
    assert!(head.split(' ').nth(1) == Some("200"), "the compiled plugin failed: {body}");
    let reply = Json::parse(body).expect("read the reply");
    for change in reply["changes"].items().iter().map(Json::items) {
        data::set(&String::from_utf8_lossy(&from_base64(&change[0])), from_base64(&change[1]));
    }
    from_base64(&reply["answer"])
}

fn current_data() -> Json {
    let entry = |(key, value): (&String, &Vec<u8>)| Json::Array(vec![to_base64(key.as_bytes()), to_base64(value)]);
    let feed = |(name, (info, content)): (&String, &(data::Feed, Vec<u8>))| {
        Json::object([
            ("Name", name.as_str().into()),
            ("Version", info.version.into()),
            ("Updated", info.updated.into()),
            ("Size", info.size.into()),
            ("Content", to_base64(content)),
        ])
    };
    Json::object([
        ("state", STATE.with_borrow(|state| state.iter().map(entry).collect())),
        ("feeds", FEEDS.with_borrow(|feeds| feeds.iter().map(feed).collect())),
    ])
}

/// Uses HTTP/1.0, in which the response is not chunked.
fn post(url: &str, body: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(url.trim_start_matches("http://"))?;
    stream.write_all(format!("POST / HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes())?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

const DIGITS: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

fn to_base64(bytes: &[u8]) -> Json {
    let mut text = String::new();
    for chunk in bytes.chunks(3) {
        let bits = chunk.iter().fold(0, |bits, &byte| (bits << 8) | byte as usize) << (8 * (3 - chunk.len()));
        text.extend((0..=chunk.len()).map(|i| DIGITS.as_bytes()[(bits >> (18 - 6 * i)) & 63] as char));
        text.push_str(&"==="[chunk.len()..]);
    }
    text.into()
}

fn from_base64(text: &Json) -> Vec<u8> {
    let digits: Vec<_> = text.as_str().unwrap_or_default().chars().filter_map(|c| DIGITS.find(c)).collect();
    let mut bytes = Vec::new();
    for chunk in digits.chunks(4) {
        let bits = chunk.iter().fold(0, |bits, &digit| (bits << 6) | digit as u32) << (6 * (4 - chunk.len()));
        bytes.extend(&bits.to_be_bytes()[1..chunk.len()]);
    }
    bytes
}
