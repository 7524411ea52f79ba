//! A site's scheduling rule. docs/plugins/rules.md describes jobs, nodes and the cluster.

use crate::{export::MAX_MESSAGE, truncate, Json, Plugin};
use std::collections::BTreeMap;

/// A pending job. Indexing gives any field, as in `job["factors"]["fair_share"]`; one that is 0 or empty is `Null`.
pub struct Job<'a>(&'a Json);

impl Job<'_> {
    /// Returns a numeric field, such as `"waited_seconds"`.
    pub fn number(&self, field: &str) -> f64 {
        self[field].as_f64().unwrap_or_default()
    }

    /// Returns a text field, such as `"account"`.
    pub fn text(&self, field: &str) -> &str {
        self[field].as_str().unwrap_or_default()
    }
}

impl std::ops::Index<&str> for Job<'_> {
    type Output = Json;

    fn index(&self, field: &str) -> &Json {
        &self.0[field]
    }
}

/// A rule sets the functions that it needs. It binds every kind of job under every policy. A score that is not finite
/// counts as 0.
#[allow(clippy::type_complexity)]
pub trait Rule: Plugin {
    /// Whether jobs wait when the rule fails.
    const DENY_ON_FAILURE: bool = false;
    /// Orders the queue, highest first, given the job and the cluster.
    const SCORE: Option<fn(&Self, &Job, &Json) -> f64> = None;
    /// Keeps a job pending by returning the reason.
    const DEFER: Option<fn(&Self, &Job, &Json) -> Option<String>> = None;
    /// Keeps a job off a node by returning the reason, given the job, the node and the cluster.
    const EXCLUDE: Option<fn(&Self, &Job, &Json, &Json) -> Option<String>> = None;
    /// Ranks the nodes that have room for a job, highest first.
    const PREFER: Option<fn(&Self, &Job, &Json, &Json) -> f64> = None;
    /// Saves calls of `EXCLUDE` and `PREFER`: their answers for one job are used for all jobs of its class.
    const CLASS: Option<fn(&Self, &Job) -> String> = None;
}

/// Returns the declared inputs with those that the functions imply.
pub(crate) fn inputs<R: Rule>() -> Vec<&'static str> {
    let judges_nodes = R::EXCLUDE.is_some() || R::PREFER.is_some();
    let implied = [
        ("scoring", R::SCORE.is_some()),
        ("nodes", judges_nodes),
        ("only-scoring", !judges_nodes && R::DEFER.is_none()),
    ];
    let added = implied.into_iter().filter(|(input, needed)| *needed && !R::INPUTS.contains(input));
    R::INPUTS.iter().copied().chain(added.map(|(input, _)| input)).collect()
}

/// The nodes that a job may not use, by reason, and the score of each node unless all are alike.
type NodeVerdict = (BTreeMap<String, Vec<String>>, Vec<u64>);

/// Answers a request of the gate ABI.
pub(crate) fn judge<R: Rule>(rule: &R, cluster: &Json) -> Json {
    let jobs = cluster["jobs"].items().iter().map(Job);
    if let (Some(true), Some(score)) = (cluster["scoring"].as_bool(), R::SCORE) {
        return Json::object([("scores", jobs.map(|job| finite(score(rule, &job, cluster))).collect())]);
    }
    let mut deferred = BTreeMap::<String, Vec<Json>>::new();
    let mut by_verdict = BTreeMap::<NodeVerdict, Vec<Json>>::new();
    let mut classes = BTreeMap::<String, NodeVerdict>::new();
    for job in jobs {
        let reason = R::DEFER.and_then(|defer| defer(rule, &job, cluster)).filter(|reason| !reason.is_empty());
        let list = match (reason, R::CLASS) {
            (Some(reason), _) => deferred.entry(reason).or_default(),
            (None, None) => by_verdict.entry(judge_nodes(rule, &job, cluster)).or_default(),
            (None, Some(class)) => {
                let verdict = classes.entry(class(rule, &job)).or_insert_with(|| judge_nodes(rule, &job, cluster));
                by_verdict.entry(verdict.clone()).or_default()
            }
        };
        list.push(job["id"].clone());
    }
    let sentence = |reason: &str| ("reason", Json::from(truncate(reason, MAX_MESSAGE)));
    let (mut excluded, mut preferred) = (Vec::new(), Vec::new());
    for ((exclusions, scores), jobs) in by_verdict {
        let jobs = ("jobs", Json::Array(jobs));
        for (reason, nodes) in exclusions {
            excluded.push(Json::object([jobs.clone(), ("nodes", nodes.into_iter().collect()), sentence(&reason)]));
        }
        if !scores.is_empty() {
            preferred.push(Json::object([jobs, ("scores", scores.into_iter().map(f64::from_bits).collect())]));
        }
    }
    let deferred = deferred.into_iter().map(|(why, jobs)| Json::object([("jobs", Json::Array(jobs)), sentence(&why)]));
    Json::object([
        ("deferred", deferred.collect()),
        ("excluded", Json::Array(excluded)),
        ("preferred", Json::Array(preferred)),
    ])
}

fn judge_nodes<R: Rule>(rule: &R, job: &Job, cluster: &Json) -> NodeVerdict {
    let (mut exclusions, mut scores) = NodeVerdict::default();
    for node in cluster["nodes"].items() {
        if let Some(reason) = R::EXCLUDE.and_then(|exclude| exclude(rule, job, node, cluster)).filter(|r| !r.is_empty())
        {
            exclusions.entry(reason).or_default().push(node["name"].as_str().unwrap_or_default().into());
        }
        scores.extend(R::PREFER.map(|prefer| finite(prefer(rule, job, node, cluster)).to_bits()));
    }
    if scores.iter().all(|score| *score == scores[0]) {
        scores.clear();
    }
    (exclusions, scores)
}

fn finite(score: f64) -> f64 {
    if score.is_finite() {
        score
    } else {
        0.0
    }
}
