//! Helpers for a plugin's tests. Under `cargo test` they call the plugin natively. Under `rowel plugin test` they call
//! the compiled module in the real host, which also enforces the schema and the declared inputs.
//! Configurations and requests are JSON. Set up and inspect the state with [`crate::data`].

use crate::automation::{Action, Answer};
use crate::columns::MINOR;
use crate::plan::put;
use crate::{
    automation_rules, data::Feed, export, host, remote, Admission, Automation, Check, Json, Picture, Plan, Plugin,
    Policy, Rule, Verdict, NO_LIMIT, UNMEASURED,
};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// The time in a test, in Unix milliseconds.
pub const NOW: i64 = 1_700_000_000_000;

/// Returns a rule's answer: `deferred`, `excluded` and `preferred`, or `scores` if the request has `"scoring": true`.
pub fn judge<P: Rule>(config: &str, request: &str) -> Json {
    Json::parse(call::<P>(config, request.as_bytes(), export::judge)).unwrap()
}

/// Runs one cycle of a policy.
pub fn schedule<P: Policy>(config: &str, picture: &Picture) -> Plan {
    Plan::decode(&call::<P>(config, &picture.encode(), export::schedule))
}

/// Runs a health check.
pub fn check<P: Check>(config: &str, request: &str) -> Result<(), String> {
    let answer = Json::parse(call::<P>(config, request.as_bytes(), export::check)).unwrap();
    answer["reason"].as_str().map_or(Ok(()), |reason| Err(reason.into()))
}

/// Runs an admission rule.
pub fn admit<P: Admission>(config: &str, request: &str) -> Verdict {
    let answer = Json::parse(call::<P>(config, request.as_bytes(), export::admit)).unwrap();
    let message = answer["message"].as_str().unwrap_or_default().to_string();
    match answer["verdict"].as_str() {
        Some("reject") => Verdict::Reject(message),
        Some("amend") => Verdict::Amend { set: answer["set"].clone(), message },
        _ if message.is_empty() => Verdict::Accept,
        _ => Verdict::Warn(message),
    }
}

/// Calls an automation with the parts of the request that it declares; `now` defaults to [`NOW`]. The state carries
/// over to the test's next call. Panics if the answer is malformed, or an action lacks its grant.
pub fn react<P: Automation>(config: &str, request: &str) -> Answer {
    react_with_grants::<P>(config, request, &[])
}

/// Is [`react`] with grants that an operator adds to those of the manifest.
pub fn react_with_grants<P: Automation>(config: &str, request: &str, extra_grants: &[&str]) -> Answer {
    let request = automation_rules::declared(Json::parse(request).expect("read the request"), P::INPUTS, NOW);
    let encoded = call::<P>(config, request.to_string().as_bytes(), export::react);
    let answer = Json::parse(&encoded).unwrap();
    let actions: Vec<_> = answer["actions"].items().iter().map(Action::from).collect();
    if let Err(error) = automation_rules::check(encoded.len(), &actions, &[P::GRANTS, extra_grants].concat()) {
        panic!("the controller would reject this answer: {error}");
    }
    Answer { actions, wake_at: answer["wake_at"].as_i64().filter(|&at| at != 0) }
}

/// Creates or replaces a feed for this test.
pub fn put_feed(name: &str, content: &[u8], updated: i64) {
    let version = BuildHasherDefault::<DefaultHasher>::default().hash_one(content).max(1);
    let info = Feed { version, updated, size: content.len() as i64 };
    host::FEEDS.with_borrow_mut(|feeds| feeds.insert(name.into(), (info, content.into())));
}

fn call<P: Plugin>(config: &str, request: &[u8], work: fn(&mut P, &[u8]) -> Vec<u8>) -> Vec<u8> {
    let config = if config.is_empty() { "{}" } else { config };
    match std::env::var("ROWEL_PLUGIN_HOST") {
        Ok(url) => remote::call(&url, config, request),
        Err(_) => work(&mut Json::parse(config).and_then(|c| P::new(&c)).expect("configure the plugin"), request),
    }
}

pub(crate) fn bytes<T: Copy, const N: usize>(column: &[T], write: fn(T) -> [u8; N]) -> Vec<u8> {
    column.iter().copied().flat_map(write).collect()
}

/// Builders for tests. Change the columns directly for anything else.
impl Picture {
    /// Returns a cluster of idle nodes `n0`, `n1` and so on. Memory is in MiB.
    pub fn with_nodes(count: usize, cpus: u32, memory: u32) -> Picture {
        let mut p = Picture {
            now: NOW,
            node_cpus: vec![cpus; count],
            node_cpus_free: vec![cpus; count],
            node_memory: vec![memory; count],
            node_memory_free: vec![memory; count],
            node_weight: vec![1; count],
            node_labels: vec![0; count],
            node_features: vec![0; count],
            node_load: vec![UNMEASURED; count],
            set_bits: (0..count).step_by(64).map(|first| u64::MAX >> (64 - (count - first).min(64))).collect(),
            string_ends: vec![0],
            pair_end: vec![0],
            ..Picture::default()
        };
        p.node_name = (0..count).map(|node| p.add_string(&format!("n{node}"))).collect();
        p
    }

    /// Adds a pending job that may run anywhere, with CPUs per node, and returns its row.
    pub fn add_job(&mut self, nodes: u32, cpus: u32) -> usize {
        let row = self.jobs().len();
        self.job_id.push(row as u64 + 1);
        self.job_submitted.push(self.now);
        self.job_nodes.push(nodes);
        self.job_cpus.push(cpus);
        self.job_limit.push(NO_LIMIT);
        self.job_count.push(1);
        for column in [
            &mut self.job_priority,
            &mut self.job_memory,
            &mut self.job_set,
            &mut self.job_user,
            &mut self.job_account,
            &mut self.job_qos,
            &mut self.job_partition,
            &mut self.job_name,
            &mut self.job_comment,
            &mut self.job_hints,
            &mut self.job_licenses,
        ] {
            column.push(0);
        }
        row
    }

    /// Returns the value for a string column.
    pub fn add_string(&mut self, text: &str) -> u32 {
        let count = self.string_ends.len() as u32;
        (0..count).find(|&i| self.string(i) == text).unwrap_or_else(|| {
            self.string_bytes.extend(text.bytes());
            self.string_ends.push(self.string_bytes.len() as u32);
            count
        })
    }

    /// Returns the value for a list column.
    pub fn add_pairs(&mut self, pairs: &[(&str, &str)]) -> u32 {
        for (key, value) in pairs {
            let (key, value) = (self.add_string(key), self.add_string(value));
            self.pair_key.push(key);
            self.pair_value.push(value);
        }
        self.pair_end.push(self.pair_key.len() as u32);
        self.pair_end.len() as u32 - 1
    }

    fn encode(&self) -> Vec<u8> {
        let mut columns = self.columns();
        columns.retain(|&(id, _, count, _)| count > 0 || matches!(id, 1..=6 | 20..=29 | 40..=45 | 60..=62));
        let (mut directory, mut body, start) = (Vec::new(), Vec::new(), 64 + 16 * columns.len());
        for (id, code, count, bytes) in &columns {
            put(&mut directory, &[id | (code << 16), start + body.len(), *count, 0]);
            body.extend(bytes);
            body.resize(body.len().next_multiple_of(8), 0);
        }
        let nodes = self.nodes().len();
        let sets = self.set_bits.len() / nodes.div_ceil(64).max(1);
        let mut header = [&b"RWLP\x01\x00"[..], &MINOR.to_le_bytes()].concat();
        put(&mut header, &[start + body.len(), columns.len()]);
        header.extend(bytes(&[self.cycle, self.now as u64, self.seed], u64::to_le_bytes));
        put(&mut header, &[nodes, self.jobs().len(), self.running_job.len(), sets, self.string_ends.len(), 0]);
        [header, directory, body].concat()
    }
}
