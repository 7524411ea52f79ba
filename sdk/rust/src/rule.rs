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

/// A rule sets the functions that it needs. It binds every kind of job under every policy. Infinite scores come first
/// and last, and NaN counts as 0. After a panic, the controller finds the job that has caused it.
#[allow(clippy::type_complexity)]
pub trait Rule: Plugin {
    /// Whether a job waits if the rule fails for it.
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
    /// For a job that `DEFER` keeps pending: when it is expected to pass, in Unix milliseconds, or 0.
    const UNTIL: Option<fn(&Self, &Job, &Json) -> i64> = None;
    /// Returns the amounts that a running job adds to `cluster["counts"]`, by key. The counts include each job that
    /// starts before the one that is judged, also within a cycle.
    const COUNT: Option<fn(&Self, &Job, &Json) -> Vec<(String, f64)>> = None;
    /// Ranks the running jobs that the specification lets another preempt. The lowest is preempted first.
    const PREEMPT_COST: Option<fn(&Self, &Job, &Json) -> f64> = None;
}

/// Returns the declared inputs with those that the functions imply.
pub(crate) fn inputs<R: Rule>() -> Vec<&'static str> {
    let judges_nodes = R::EXCLUDE.is_some() || R::PREFER.is_some();
    let implied = [
        ("scoring", R::SCORE.is_some()),
        ("counts", R::COUNT.is_some()),
        ("costs", R::PREEMPT_COST.is_some()),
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
    if cluster["counting"].as_bool() == Some(true) {
        return count_all(rule, cluster);
    }
    if cluster["starting"].as_bool() == Some(true) {
        return review_starts(rule, cluster);
    }
    let jobs = cluster["jobs"].items().iter().map(Job);
    if let (Some(true), Some(score)) = (cluster["scoring"].as_bool(), R::SCORE) {
        return Json::object([("scores", jobs.map(|job| finite(score(rule, &job, cluster))).collect())]);
    }
    if let (Some(true), Some(cost)) = (cluster["costing"].as_bool(), R::PREEMPT_COST) {
        return Json::object([("costs", jobs.map(|job| finite(cost(rule, &job, cluster))).collect())]);
    }
    let mut deferred = BTreeMap::<(String, i64), Vec<Json>>::new();
    let mut by_verdict = BTreeMap::<NodeVerdict, Vec<Json>>::new();
    let mut classes = BTreeMap::<String, NodeVerdict>::new();
    for job in jobs {
        let list = match (deferral(rule, &job, cluster), R::CLASS) {
            (Some(reason), _) => {
                let until = R::UNTIL.map_or(0, |until| until(rule, &job, cluster));
                deferred.entry((reason, until)).or_default()
            }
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
    let deferred = deferred.into_iter().map(|((why, until), jobs)| match until {
        0 => Json::object([("jobs", Json::Array(jobs)), sentence(&why)]),
        _ => Json::object([("jobs", Json::Array(jobs)), sentence(&why), ("until", until.into())]),
    });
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

fn deferral<R: Rule>(rule: &R, job: &Job, cluster: &Json) -> Option<String> {
    R::DEFER.and_then(|defer| defer(rule, job, cluster)).filter(|reason| !reason.is_empty())
}

fn amounts<R: Rule>(rule: &R, job: &Job, cluster: &Json) -> Vec<(String, f64)> {
    R::COUNT.map_or(Vec::new(), |count| count(rule, job, cluster))
}

fn count_all<R: Rule>(rule: &R, cluster: &Json) -> Json {
    let mut counted = Vec::new();
    for (index, job) in (0_u64..).zip(cluster["jobs"].items()) {
        for (key, amount) in amounts(rule, &Job(job), cluster) {
            let amount = finite(amount).into();
            counted.push(Json::object([("index", index.into()), ("key", key.as_str().into()), ("amount", amount)]));
        }
    }
    Json::object([("counted", Json::Array(counted))])
}

/// Judges each planned start as if those before it were running.
fn review_starts<R: Rule>(rule: &R, given: &Json) -> Json {
    let (mut cluster, mut allowed, mut lowered, mut reason) = (given.clone(), 0_u64, Vec::new(), String::new());
    for job in given["jobs"].items().iter().map(Job) {
        if let Some(refusal) = refusal(rule, &job, &cluster) {
            reason = refusal;
            break;
        }
        if R::SCORE.is_some_and(|score| score(rule, &job, &cluster) < score(rule, &job, given)) {
            lowered.push(allowed);
        }
        allowed += 1;
        for (key, amount) in amounts(rule, &job, &cluster) {
            add_count(&mut cluster, key, amount);
        }
    }
    let reason = truncate(&reason, MAX_MESSAGE).into();
    let review = [("allowed", allowed.into()), ("reason", reason), ("lowered", lowered.into_iter().collect())];
    Json::object([("review", Json::object(review))])
}

/// Returns why a job may not start on its nodes now.
fn refusal<R: Rule>(rule: &R, job: &Job, cluster: &Json) -> Option<String> {
    deferral(rule, job, cluster).or_else(|| {
        let exclude = R::EXCLUDE?;
        let mut nodes = cluster["nodes"].items().iter().filter(|node| job["nodes"].items().contains(&node["name"]));
        nodes.find_map(|node| exclude(rule, job, node, cluster).filter(|reason| !reason.is_empty()))
    })
}

fn add_count(cluster: &mut Json, key: String, amount: f64) {
    let sum = finite(cluster["counts"][key.as_str()].as_f64().unwrap_or_default() + amount);
    let Json::Object(fields) = cluster else { return };
    if let Json::Object(counts) = fields.entry("counts".into()).or_insert_with(|| Json::Object(BTreeMap::new())) {
        counts.insert(key, sum.into());
    }
}

/// Makes a number fit for JSON, and keeps its order.
fn finite(number: f64) -> f64 {
    if number.is_nan() {
        0.0
    } else {
        number.clamp(f64::MIN, f64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Quota;

    impl Plugin for Quota {
        const NAME: &'static str = "quota";
        const VERSION: &'static str = "1.0.0";

        fn new(_: &Json) -> Result<Self, String> {
            Ok(Quota)
        }
    }

    fn used(job: &Job, cluster: &Json) -> f64 {
        cluster["counts"][job.text("user")].as_f64().unwrap_or_default()
    }

    impl Rule for Quota {
        const SCORE: Option<fn(&Self, &Job, &Json) -> f64> = Some(|_, job, cluster| -used(job, cluster));
        const DEFER: Option<fn(&Self, &Job, &Json) -> Option<String>> =
            Some(|_, job, cluster| (used(job, cluster) >= 2.0).then(|| "full".into()));
        const UNTIL: Option<fn(&Self, &Job, &Json) -> i64> = Some(|_, _, _| 7);
        const PREEMPT_COST: Option<fn(&Self, &Job, &Json) -> f64> = Some(|_, job, _| job.number("id") + 1.0);
        const COUNT: Option<fn(&Self, &Job, &Json) -> Vec<(String, f64)>> =
            Some(|_, job, _| vec![(job.text("user").into(), 1.0)]);
    }

    #[test]
    fn counts_defers_and_reviews() {
        let ask = |more: &str| {
            let jobs = r#"[{"id":1,"user":"a"},{"id":1,"user":"a"},{"id":1,"user":"a"}]"#;
            judge(&Quota, &Json::parse(format!(r#"{{"jobs":{jobs},{more}}}"#)).unwrap())
        };
        assert_eq!(ask(r#""counting":true"#)["counted"].items()[2]["index"].as_u64(), Some(2));
        assert_eq!(ask(r#""counts":{"a":2}"#)["deferred"].items()[0]["until"].as_i64(), Some(7));
        assert_eq!(ask(r#""costing":true"#)["costs"].items()[2].as_f64(), Some(2.0));
        assert_eq!(ask(r#""starting":true"#)["review"].to_string(), r#"{"allowed":2,"lowered":[1],"reason":"full"}"#);
    }
}
