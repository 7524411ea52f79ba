//! The module's exports. Only the macros use this directly.

use crate::automation::Answer;
use crate::{rule, truncate, Admission, Automation, Check, Cycle, Json, Picture, Plugin, Policy, Rule, Verdict};

pub(crate) const MAX_MESSAGE: usize = 1024;

/// Exports a [`Rule`](crate::Rule).
#[macro_export]
macro_rules! rule {
    ($plugin:ty) => {
        $crate::exports!($plugin, rowel_gate, judge, describe_rule);
    };
}

/// Exports a [`Policy`](crate::Policy).
#[macro_export]
macro_rules! policy {
    ($plugin:ty) => {
        $crate::exports!($plugin, rowel_policy_cycle, schedule, describe_policy);
    };
}

/// Exports a [`Check`](crate::Check).
#[macro_export]
macro_rules! check {
    ($plugin:ty) => {
        $crate::exports!($plugin, rowel_check, check, describe_check);
    };
}

/// Exports an [`Admission`](crate::Admission).
#[macro_export]
macro_rules! admission {
    ($plugin:ty) => {
        $crate::exports!($plugin, rowel_admit, admit, describe_admission);
    };
}

/// Exports an [`Automation`](crate::Automation).
#[macro_export]
macro_rules! automation {
    ($plugin:ty) => {
        $crate::exports!($plugin, rowel_react, react, describe_automation);
    };
}

#[doc(hidden)]
#[macro_export]
macro_rules! exports {
    ($plugin:ty, $export:ident, $work:ident, $describe:ident) => {
        thread_local!(static ROWEL_GUEST: std::cell::RefCell<$crate::export::Guest<$plugin>> = Default::default());

        #[no_mangle]
        extern "C" fn rowel_abi_v1() -> i32 {
            $crate::export::start()
        }
        #[no_mangle]
        extern "C" fn rowel_alloc(size: usize) -> *mut u8 {
            ROWEL_GUEST.with(|guest| guest.borrow_mut().alloc(size))
        }
        #[no_mangle]
        extern "C" fn rowel_describe() -> u64 {
            ROWEL_GUEST.with(|guest| guest.borrow_mut().answer($crate::export::$describe::<$plugin>()))
        }
        #[no_mangle]
        extern "C" fn rowel_configure(size: usize) -> u64 {
            ROWEL_GUEST.with(|guest| guest.borrow_mut().configure(size))
        }
        #[no_mangle]
        extern "C" fn $export(size: usize) -> u64 {
            ROWEL_GUEST.with(|guest| guest.borrow_mut().call(size, $crate::export::$work))
        }
    };
}

/// Runs first in each instance and returns the ABI's minor version.
pub fn start() -> i32 {
    #[cfg(target_arch = "wasm32")]
    crate::host::report_panics();
    crate::columns::MINOR.into()
}

/// A plugin with the buffers that it shares with the host.
pub struct Guest<P> {
    plugin: Option<P>,
    input: Vec<u8>,
    /// The first 8-aligned offset in `input`.
    start: usize,
    output: Vec<u8>,
}

impl<P> Default for Guest<P> {
    fn default() -> Self {
        Guest { plugin: None, input: Vec::new(), start: 0, output: Vec::new() }
    }
}

impl<P: Plugin> Guest<P> {
    pub fn alloc(&mut self, size: usize) -> *mut u8 {
        self.input.resize(size + 8, 0);
        self.start = (self.input.as_ptr() as usize).wrapping_neg() % 8;
        self.input[self.start..].as_mut_ptr()
    }

    pub fn answer(&mut self, output: Vec<u8>) -> u64 {
        self.output = output;
        ((self.output.as_ptr() as u64) << 32) | self.output.len() as u64
    }

    pub fn configure(&mut self, size: usize) -> u64 {
        match Json::parse(&self.input[self.start..][..size]).and_then(|config| P::new(&config)) {
            Ok(plugin) => {
                self.plugin = Some(plugin);
                0
            }
            Err(error) if error.is_empty() => self.answer("no reason given".into()),
            Err(error) => self.answer(truncate(&error, MAX_MESSAGE).into()),
        }
    }

    pub fn call(&mut self, size: usize, work: fn(&mut P, &[u8]) -> Vec<u8>) -> u64 {
        let plugin = self.plugin.get_or_insert_with(|| P::new(&Json::object([])).expect("create the plugin"));
        let output = work(plugin, &self.input[self.start..][..size]);
        self.answer(output)
    }
}

pub fn describe_rule<P: Rule>() -> Vec<u8> {
    manifest::<P>("gate", if P::DENY_ON_FAILURE { "deny" } else { "allow" }, &[], &rule::inputs::<P>())
}

pub fn describe_policy<P: Policy>() -> Vec<u8> {
    manifest::<P>("policy", "", &[], P::INPUTS)
}

pub fn describe_check<P: Check>() -> Vec<u8> {
    manifest::<P>("check", if P::DRAIN_ON_FAILURE { "drain" } else { "keep" }, P::GRANTS, P::INPUTS)
}

pub fn describe_admission<P: Admission>() -> Vec<u8> {
    manifest::<P>("admission", if P::DENY_ON_FAILURE { "deny" } else { "allow" }, &[], P::INPUTS)
}

pub fn describe_automation<P: Automation>() -> Vec<u8> {
    manifest::<P>("automation", "", P::GRANTS, P::INPUTS)
}

fn manifest<P: Plugin>(kind: &str, on_failure: &str, grants: &[&str], inputs: &[&str]) -> Vec<u8> {
    encode([
        ("abi", 1.into()),
        ("kind", kind.into()),
        ("name", P::NAME.into()),
        ("version", P::VERSION.into()),
        ("description", P::DESCRIPTION.into()),
        ("config_schema", P::CONFIG_SCHEMA.into()),
        ("on_failure", on_failure.into()),
        ("inputs", inputs.iter().copied().collect()),
        ("grants", grants.iter().copied().collect()),
    ])
}

pub fn judge<P: Rule>(plugin: &mut P, request: &[u8]) -> Vec<u8> {
    rule::judge(plugin, &Json::parse(request).expect("read the request")).to_string().into()
}

pub fn schedule<P: Policy>(plugin: &mut P, request: &[u8]) -> Vec<u8> {
    let picture = Picture::decode(request);
    let mut cycle = Cycle::new(&picture);
    plugin.schedule(&mut cycle);
    cycle.plan.encode(picture.cycle, &cycle.choices)
}

pub fn check<P: Check>(plugin: &mut P, request: &[u8]) -> Vec<u8> {
    match plugin.check(&Json::parse(request).expect("read the request")) {
        Ok(()) => encode([("verdict", "fit".into())]),
        Err(reason) => encode([("verdict", "unfit".into()), ("reason", truncate(&reason, MAX_MESSAGE).into())]),
    }
}

pub fn admit<P: Admission>(plugin: &mut P, request: &[u8]) -> Vec<u8> {
    let (verdict, message, set) = match plugin.admit(&Json::parse(request).expect("read the request")) {
        Verdict::Accept => ("accept", String::new(), Json::Null),
        Verdict::Warn(message) => ("accept", message, Json::Null),
        Verdict::Reject(message) => ("reject", message, Json::Null),
        Verdict::Amend { set, message } => ("amend", message, set),
    };
    encode([("verdict", verdict.into()), ("message", truncate(&message, MAX_MESSAGE).into()), ("set", set)])
}

pub fn react<P: Automation>(plugin: &mut P, request: &[u8]) -> Vec<u8> {
    let mut answer = Answer::default();
    plugin.react(&Json::parse(request).expect("read the request"), &mut answer);
    answer.encode()
}

fn encode<const N: usize>(fields: [(&str, Json); N]) -> Vec<u8> {
    Json::object(fields).to_string().into()
}
