//! JSON values.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

/// A JSON value. Indexing a missing field gives `Null`, so `request["job"]["nodes"].as_u64()` never panics.
#[derive(Clone, Debug, PartialEq)]
pub enum Json {
    Null,
    Bool(bool),
    /// The number as written, so that 64-bit integers stay exact.
    Number(String),
    String(String),
    Array(Vec<Json>),
    Object(BTreeMap<String, Json>),
}

impl Json {
    /// Parses a document. The error has the offset of the problem.
    pub fn parse(text: impl AsRef<[u8]>) -> Result<Json, String> {
        let text = std::str::from_utf8(text.as_ref()).map_err(|error| format!("invalid JSON: {error}"))?;
        let mut parser = Parser { rest: text };
        let value = parser.value(0).filter(|_| parser.rest.is_empty());
        value.ok_or_else(|| format!("invalid JSON at byte {}", text.len() - parser.rest.len()))
    }

    /// Builds an object: `Json::object([("time_seconds", 600.into())])`.
    pub fn object<const N: usize>(fields: [(&str, Json); N]) -> Json {
        Json::Object(fields.into_iter().map(|(key, value)| (key.to_string(), value)).collect())
    }

    /// Returns a boolean.
    pub fn as_bool(&self) -> Option<bool> {
        match self {
            Json::Bool(value) => Some(*value),
            _ => None,
        }
    }

    /// Returns a string.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Json::String(text) => Some(text),
            _ => None,
        }
    }

    /// Returns a number.
    pub fn as_f64(&self) -> Option<f64> {
        self.number()
    }

    /// Returns an integer. As in JSON Schema, `2.0` and `2e3` are integers.
    pub fn as_i64(&self) -> Option<i64> {
        self.number().or_else(|| self.as_f64().filter(|n| n.fract() == 0.0 && n.abs() < 9e15).map(|n| n as i64))
    }

    /// Returns an integer that is not negative.
    pub fn as_u64(&self) -> Option<u64> {
        self.number().or_else(|| self.as_i64()?.try_into().ok())
    }

    /// Returns the elements of an array, or none for any other value.
    pub fn items(&self) -> &[Json] {
        match self {
            Json::Array(items) => items,
            _ => &[],
        }
    }

    fn number<T: std::str::FromStr>(&self) -> Option<T> {
        match self {
            Json::Number(text) => text.parse().ok(),
            _ => None,
        }
    }
}

impl std::ops::Index<&str> for Json {
    type Output = Json;

    fn index(&self, key: &str) -> &Json {
        match self {
            Json::Object(fields) => fields.get(key).unwrap_or(&Json::Null),
            _ => &Json::Null,
        }
    }
}

macro_rules! convert {
    ($variant:ident: $($from:ty),*) => {$(
        impl From<$from> for Json {
            fn from(value: $from) -> Json {
                Json::$variant(value.to_string())
            }
        }
    )*};
}
convert!(Number: i32, i64, u32, u64, usize);
convert!(String: &str, String);

impl From<f64> for Json {
    fn from(value: f64) -> Json {
        if value.is_finite() {
            Json::Number(value.to_string())
        } else {
            Json::Null
        }
    }
}

impl From<bool> for Json {
    fn from(value: bool) -> Json {
        Json::Bool(value)
    }
}

impl<T: Into<Json>> FromIterator<T> for Json {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Json {
        Json::Array(items.into_iter().map(Into::into).collect())
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let comma = |i| if i > 0 { "," } else { "" };
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(value) => write!(f, "{value}"),
            Json::Number(text) => f.write_str(text),
            Json::String(text) => quote(f, text),
            Json::Array(items) => {
                f.write_char('[')?;
                for (i, item) in items.iter().enumerate() {
                    write!(f, "{}{item}", comma(i))?;
                }
                f.write_char(']')
            }
            Json::Object(fields) => {
                f.write_char('{')?;
                for (i, (key, value)) in fields.iter().enumerate() {
                    f.write_str(comma(i))?;
                    quote(f, key)?;
                    write!(f, ":{value}")?;
                }
                f.write_char('}')
            }
        }
    }
}

fn quote(f: &mut fmt::Formatter, text: &str) -> fmt::Result {
    f.write_char('"')?;
    for c in text.chars() {
        match c {
            '"' | '\\' => write!(f, "\\{c}"),
            '\0'..='\x1f' => write!(f, "\\u{:04x}", c as u32),
            _ => f.write_char(c),
        }?;
    }
    f.write_char('"')
}

const MAX_DEPTH: usize = 200;

struct Parser<'a> {
    rest: &'a str,
}

impl Parser<'_> {
    fn take(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    fn expect(&mut self, prefix: &str) -> Option<()> {
        self.skip_space();
        self.take(prefix).then_some(())
    }

    fn skip_space(&mut self) {
        self.rest = self.rest.trim_start_matches([' ', '\t', '\r', '\n']);
    }

    fn value(&mut self, depth: usize) -> Option<Json> {
        self.skip_space();
        let value = match self.rest.bytes().next().filter(|_| depth < MAX_DEPTH)? {
            b'n' => self.take("null").then_some(Json::Null)?,
            b't' => self.take("true").then_some(Json::Bool(true))?,
            b'f' => self.take("false").then_some(Json::Bool(false))?,
            b'"' => Json::String(self.string()?),
            b'[' => Json::Array(self.list("[", "]", |p| p.value(depth + 1))?),
            b'{' => Json::Object(self.list("{", "}", |p| p.field(depth + 1))?.into_iter().collect()),
            _ => self.number()?,
        };
        self.skip_space();
        Some(value)
    }

    fn field(&mut self, depth: usize) -> Option<(String, Json)> {
        let key = self.string()?;
        self.expect(":")?;
        Some((key, self.value(depth)?))
    }

    fn list<T>(&mut self, open: &str, close: &str, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let mut items = Vec::new();
        self.expect(open)?;
        while self.expect(close).is_none() {
            if !items.is_empty() {
                self.expect(",")?;
            }
            items.push(item(self)?);
        }
        Some(items)
    }

    fn number(&mut self) -> Option<Json> {
        let start = self.rest;
        self.take("-");
        if !self.take("0") {
            self.digits()?;
        }
        if self.take(".") {
            self.digits()?;
        }
        if self.take("e") || self.take("E") {
            let _ = self.take("+") || self.take("-");
            self.digits()?;
        }
        Some(Json::Number(start[..start.len() - self.rest.len()].into()))
    }

    fn digits(&mut self) -> Option<()> {
        let count = self.rest.bytes().take_while(u8::is_ascii_digit).count();
        self.rest = &self.rest[count..];
        (count > 0).then_some(())
    }

    fn string(&mut self) -> Option<String> {
        let mut text = String::new();
        self.expect("\"")?;
        loop {
            let plain = self.rest.bytes().position(|b| b == b'"' || b == b'\\' || b < b' ')?;
            text.push_str(&self.rest[..plain]);
            self.rest = &self.rest[plain..];
            if self.take("\"") {
                return Some(text);
            }
            text.push_str(&self.escape()?);
        }
    }

    /// Reads one escape, or a run of `\u` escapes, which can hold surrogate pairs.
    fn escape(&mut self) -> Option<String> {
        let mut units = Vec::new();
        while self.take("\\u") {
            let digits = self.rest.get(..4).filter(|digits| !digits.starts_with('+'))?;
            units.push(u16::from_str_radix(digits, 16).ok()?);
            self.rest = &self.rest[4..];
        }
        if units.is_empty() {
            let index = "\"\\/bfnrt".find(self.rest.strip_prefix('\\')?.get(..1)?)?;
            units.push(b"\"\\/\x08\x0c\n\r\t"[index].into());
            self.rest = &self.rest[2..];
        }
        Some(String::from_utf16_lossy(&units))
    }
}

#[cfg(test)]
mod tests {
    use super::Json;

    const SAMPLE: &str =
        r#" {"a": [true, null, -0.5, {}], "n": 18446744073709551615, "k": 2e3, "s": "é\n\"\ud83d\ude00"} "#;

    #[test]
    fn reads_values() {
        let value = Json::parse(SAMPLE).unwrap();
        assert_eq!(value["a"].to_string(), "[true,null,-0.5,{}]");
        assert_eq!((value["n"].as_u64(), value["n"].as_i64(), value["k"].as_u64()), (Some(u64::MAX), None, Some(2000)));
        assert_eq!(value["s"].as_str(), Some("é\n\"😀"));
        assert_eq!(value["absent"]["too"], Json::Null);
    }

    #[test]
    fn rejects_malformed_input() {
        for text in
            ["", "[1,]", "[,1]", "01", "1.", "{\"a\" 1}", "\"\n\"", r#""\é""#, r#""\u+123""#, &"[".repeat(100_000)]
        {
            assert!(Json::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn mutated_input_is_rejected_or_round_trips() {
        for at in 0..SAMPLE.len() {
            for byte in 0..=255 {
                let mut text = SAMPLE.as_bytes().to_vec();
                text[at] = byte;
                for value in [&text[..], &text[..=at]].into_iter().flat_map(Json::parse) {
                    assert_eq!(Json::parse(value.to_string()), Ok(value));
                }
            }
        }
    }
}
