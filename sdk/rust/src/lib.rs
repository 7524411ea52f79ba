//! The SDK for Rowel plugins. Implement [`Plugin`] and one of [`Rule`], [`Policy`], [`Check`], [`Admission`] and
//! [`Automation`], and export the type with [`rule!`], [`policy!`], [`check!`], [`admission!`] or [`automation!`].

pub mod automation;
#[cfg(not(target_arch = "wasm32"))]
mod automation_rules;
mod columns;
mod cycle;
pub mod data;
#[doc(hidden)]
pub mod export;
#[cfg_attr(target_arch = "wasm32", path = "host_wasm.rs")]
#[cfg_attr(not(target_arch = "wasm32"), path = "host_native.rs")]
mod host;
mod json;
mod picture;
mod plan;
#[cfg(not(target_arch = "wasm32"))]
mod remote;
mod rule;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;

pub use columns::Picture;
pub use cycle::Cycle;
pub use json::Json;
pub use picture::{NEVER, NO_LIMIT, UNMEASURED};
pub use plan::{Action, Because, Plan, Proposal};
pub use rule::{Job, Rule};

/// The manifest and the configuration of a plugin. The host can discard an instance at any time: keep anything that
/// must last in [`data`].
pub trait Plugin: Sized {
    /// Up to 63 lower-case letters, digits and `-`.
    const NAME: &'static str;
    /// A semantic version.
    const VERSION: &'static str;
    /// One sentence.
    const DESCRIPTION: &'static str = "";
    /// The JSON Schema of the configuration. Without one, the plugin takes none.
    const CONFIG_SCHEMA: &'static str = "";
    /// The optional inputs that the plugin reads, such as `"labels"`, `"state"` or `"feed:racks"`.
    const INPUTS: &'static [&'static str] = &[];

    /// Creates an instance from a configuration that satisfies the schema. The operator sees the error.
    fn new(config: &Json) -> Result<Self, String>;
}

/// A whole scheduling algorithm. A [`Rule`] changes the order and keeps backfill and preemption.
pub trait Policy: Plugin {
    /// Proposes what to do with the pending jobs.
    fn schedule(&mut self, cycle: &mut Cycle);
}

/// A health check.
pub trait Check: Plugin {
    /// Whether the node counts as unhealthy when the plugin fails. Otherwise it stays as it is.
    const DRAIN_ON_FAILURE: bool;
    /// The grants that the check requires, such as `"command:nhc"`.
    const GRANTS: &'static [&'static str] = &[];

    /// Returns why the node is unhealthy. docs/reference/abi.md describes the request.
    fn check(&mut self, request: &Json) -> Result<(), String>;
}

/// An admission rule.
pub trait Admission: Plugin {
    /// Whether a job is rejected when the plugin fails.
    const DENY_ON_FAILURE: bool;

    /// Decides on a job. docs/reference/abi.md describes the request.
    fn admit(&mut self, request: &Json) -> Verdict;
}

/// An automation, which reacts to events and to a timer with actions.
pub trait Automation: Plugin {
    /// The actions and commands that it requires, such as `"action:cancel"` or `"command:export"`.
    const GRANTS: &'static [&'static str] = &[];

    /// Adds its actions to the answer. docs/reference/abi.md describes the request.
    fn react(&mut self, request: &Json, answer: &mut automation::Answer);
}

/// The decision of an admission rule. The user sees its message.
#[derive(Clone, Debug, PartialEq)]
pub enum Verdict {
    Accept,
    /// Accepts the job with a message.
    Warn(String),
    Reject(String),
    /// Changes the job's fields that the object `set` names.
    Amend {
        set: Json,
        message: String,
    },
}

/// The severity of a log line.
#[derive(Clone, Copy, Debug)]
pub enum Level {
    Debug,
    Info,
    Warn,
    Error,
}

/// Writes a line to the host's log, which is rate-limited.
pub fn log(level: Level, line: &str) {
    host::log(level, line);
}

/// Shortens text to at most `size` bytes, at a character boundary.
fn truncate(text: &str, size: usize) -> &str {
    let end = (0..=size.min(text.len())).rev().find(|&i| text.is_char_boundary(i));
    &text[..end.unwrap_or(0)]
}
