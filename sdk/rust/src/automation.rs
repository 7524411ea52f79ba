//! The answer of an [`Automation`](crate::Automation). docs/reference/abi.md describes each kind of action.

use crate::{export::MAX_MESSAGE, truncate, Json};

/// The result of one call. Its actions and the call's state changes take effect together.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Answer {
    pub actions: Vec<Action>,
    /// The time of the next timer call, in Unix milliseconds.
    pub wake_at: Option<i64>,
}

impl Answer {
    /// Adds an action.
    pub fn act(&mut self, action: Action) {
        self.actions.push(action);
    }

    /// Asks for a timer call no later than `at`.
    pub fn wake(&mut self, at: i64) {
        self.wake_at = Some(self.wake_at.map_or(at, |earlier| earlier.min(at)));
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let (actions, wake_at) = (self.actions.iter().collect(), self.wake_at.unwrap_or(0));
        Json::object([("actions", actions), ("wake_at", wake_at.into())]).to_string().into()
    }
}

/// One proposal. Start from a constructor: `Action { ahead: true, ..Action::on_job("requeue", id, "GPU lost") }`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Action {
    pub kind: String,
    /// One sentence, for the audit log and for users. Only `run`, `allow`, `check` and `warn` need none.
    pub reason: String,
    /// Returned in the events `result` and `refused`.
    pub tag: String,

    pub job: u64,
    /// Refuses the action if the job has started again since; 0: any attempt.
    pub attempt: u32,
    /// For `annotate`: sets the hint PLUGIN.KEY.
    pub key: String,
    /// For `annotate`; empty: removes the hint.
    pub value: String,
    /// For `requeue`: the job is first in its tier until it starts again.
    pub ahead: bool,
    /// For `requeue`: for so long, no other job starts on its healthy nodes.
    pub keep_seconds: u32,
    /// For `update` and `submit`: an object with the job's new fields.
    pub set: Option<Json>,
    /// For `submit` without a job: the owner of the new one.
    pub user: String,
    pub signal: i32,
    /// For `signal`: `script` or `all`; empty: the job's steps.
    pub scope: String,

    pub nodes: Vec<String>,
    /// For `power`: `powering_down`, `powered_down` or `powering_up`.
    pub power: String,
    /// For `powering_down`: also ends the drain, also one set by an operator or another plugin.
    pub undrain: bool,

    /// For `run` and `power`: the name of a command. The host list of `nodes` is its last argument.
    pub command: String,
    pub stdin: String,
    /// The agent of each of `nodes` runs the command, without the argument.
    pub on_node: bool,
    /// Repeats the command until it exits with 0.
    pub retry: bool,
    /// With `retry`: each line of `stdin` is a record, so a failing run can be halved.
    pub split: bool,

    pub account: String,
    /// For `allow`, in place of `account`: the holder of one of the request's `budgets`.
    pub holder: String,
    /// For `allow`: `cpu`, `gpu` or `billing`, or the budget's resource.
    pub resource: String,
    /// For `allow`: added to the allowance. For `hold_end` and `check`: how long the job waits.
    pub seconds: i64,
    /// For `allow`: removes the allowance.
    pub remove: bool,
    /// Joins the action to the one before it: if either is refused, both are.
    pub with_previous: bool,
    /// For `end_reservation`: its name.
    pub reservation: String,
    /// For `blame`: a word by which reports group failures.
    pub cause: String,
}

impl Action {
    /// Returns an action on a job, such as `cancel`, `requeue` or `update`.
    pub fn on_job(kind: &str, job: u64, reason: impl Into<String>) -> Action {
        Action { kind: kind.into(), job, reason: reason.into(), ..Action::default() }
    }

    /// Returns a `drain`, `resume`, `power` or `reboot`.
    pub fn on_nodes<N: Into<String>>(
        kind: &str,
        nodes: impl IntoIterator<Item = N>,
        reason: impl Into<String>,
    ) -> Action {
        let nodes = nodes.into_iter().map(Into::into).collect();
        Action { kind: kind.into(), nodes, reason: reason.into(), ..Action::default() }
    }

    /// Returns a `run` of a command of the controllers.
    pub fn run(command: &str, stdin: impl Into<String>) -> Action {
        Action { kind: "run".into(), command: command.into(), stdin: stdin.into(), ..Action::default() }
    }

    /// Returns an `allow`, which adds resource-seconds to an account's allowance.
    pub fn allow(account: &str, resource: &str, seconds: i64) -> Action {
        Action {
            kind: "allow".into(),
            account: account.into(),
            resource: resource.into(),
            seconds,
            ..Action::default()
        }
    }
}

/// Encodes the fields that are set.
impl From<&Action> for Json {
    fn from(a: &Action) -> Json {
        let texts = [
            ("kind", a.kind.as_str()),
            ("reason", truncate(&a.reason, MAX_MESSAGE)),
            ("tag", &a.tag),
            ("key", &a.key),
            ("value", &a.value),
            ("power", &a.power),
            ("command", &a.command),
            ("stdin", &a.stdin),
            ("account", &a.account),
            ("holder", &a.holder),
            ("resource", &a.resource),
            ("user", &a.user),
            ("scope", &a.scope),
            ("reservation", &a.reservation),
            ("cause", &a.cause),
        ];
        let others: [(&str, bool, Json); 14] = [
            ("job", a.job != 0, a.job.into()),
            ("attempt", a.attempt != 0, a.attempt.into()),
            ("keep_seconds", a.keep_seconds != 0, a.keep_seconds.into()),
            ("seconds", a.seconds != 0, a.seconds.into()),
            ("signal", a.signal != 0, i64::from(a.signal).into()),
            ("set", a.set.is_some(), a.set.clone().unwrap_or(Json::Null)),
            ("undrain", a.undrain, true.into()),
            ("split", a.split, true.into()),
            ("ahead", a.ahead, true.into()),
            ("on_node", a.on_node, true.into()),
            ("retry", a.retry, true.into()),
            ("remove", a.remove, true.into()),
            ("with_previous", a.with_previous, true.into()),
            ("nodes", !a.nodes.is_empty(), a.nodes.iter().map(String::as_str).collect()),
        ];
        let fields = texts.into_iter().map(|(key, text)| (key, !text.is_empty(), Json::from(text))).chain(others);
        Json::Object(fields.filter(|field| field.1).map(|(key, _, value)| (key.into(), value)).collect())
    }
}

/// Decodes an action, such as one kept in the state. Missing and invalid fields are unset.
impl From<&Json> for Action {
    fn from(json: &Json) -> Action {
        let text = |key: &str| json[key].as_str().unwrap_or_default().to_string();
        let flag = |key: &str| json[key].as_bool().unwrap_or_default();
        let small = |key: &str| json[key].as_u64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default();
        Action {
            kind: text("kind"),
            reason: text("reason"),
            tag: text("tag"),
            job: json["job"].as_u64().unwrap_or_default(),
            attempt: small("attempt"),
            key: text("key"),
            value: text("value"),
            ahead: flag("ahead"),
            keep_seconds: small("keep_seconds"),
            set: matches!(json["set"], Json::Object(_)).then(|| json["set"].clone()),
            user: text("user"),
            signal: json["signal"].as_i64().and_then(|n| i32::try_from(n).ok()).unwrap_or_default(),
            scope: text("scope"),
            reservation: text("reservation"),
            cause: text("cause"),
            undrain: flag("undrain"),
            split: flag("split"),
            nodes: json["nodes"].items().iter().filter_map(Json::as_str).map(Into::into).collect(),
            power: text("power"),
            command: text("command"),
            stdin: text("stdin"),
            on_node: flag("on_node"),
            retry: flag("retry"),
            account: text("account"),
            holder: text("holder"),
            resource: text("resource"),
            seconds: json["seconds"].as_i64().unwrap_or_default(),
            remove: flag("remove"),
            with_previous: flag("with_previous"),
        }
    }
}
