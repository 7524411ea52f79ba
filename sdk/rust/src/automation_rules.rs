//! The host's rules for an automation's request and answer, for native tests.

use crate::{automation::Action, Json};

const MAX_ACTIONS: usize = 1024;
const MAX_ANSWER: usize = 1 << 20;
const MAX_TAG: usize = 128;

/// Returns the part of a request that an automation with these inputs gets. The time defaults to `now`.
pub fn declared(request: Json, inputs: &[&str], now: i64) -> Json {
    let timer = request["timer"] == Json::Bool(true) || request["behind"] == Json::Bool(true);
    let Json::Object(mut fields) = request else { panic!("the request is not a JSON object") };
    fields.entry("now".into()).or_insert(now.into());
    if timer {
        fields.insert("timer".into(), true.into());
    }
    fields.retain(|key, _| match key.as_str() {
        "nodes" => timer && inputs.contains(&"nodes"),
        "running" => timer && inputs.contains(&"measured"),
        "pending" | "more_pending" => timer && inputs.contains(&"pending"),
        "allowances" => inputs.contains(&"allowances"),
        "budgets" => inputs.contains(&"budgets"),
        "reservations" => inputs.contains(&"reservations"),
        _ => true,
    });
    if let Some(Json::Array(events)) = fields.get_mut("events") {
        events.retain(|event| match event["kind"].as_str().unwrap_or_default() {
            "submitted" | "started" => inputs.contains(&"job-starts"),
            "ended" | "requeued" => inputs.contains(&"job-ends"),
            "node_up" | "node_down" | "drained" | "resumed" | "power" | "wanted" => inputs.contains(&"node-events"),
            "unhealthy" | "healthy" => inputs.contains(&"health"),
            "usage_reset" => inputs.contains(&"budgets"),
            "result" | "refused" | "ending" | "checked" => true,
            kind => panic!("unknown kind of event {kind:?}"),
        });
    }
    Json::Object(fields)
}

/// Returns why the controller would reject an answer of `size` bytes, or refuse an action for lack of a grant.
pub fn check(size: usize, actions: &[Action], grants: &[&str]) -> Result<(), String> {
    if size > MAX_ANSWER || actions.len() > MAX_ACTIONS {
        return Err(format!("answer too large: the limits are {MAX_ACTIONS} actions and {MAX_ANSWER} bytes"));
    }
    for (i, action) in actions.iter().enumerate() {
        let result = check_form(action).map_err(String::from).and_then(|()| check_grants(action, grants));
        result.map_err(|error| format!("action {} ({}): {error}", i + 1, action.kind))?;
    }
    Ok(())
}

fn check_form(a: &Action) -> Result<(), &'static str> {
    let kind = a.kind.as_str();
    let on_job = matches!(kind, "cancel" | "requeue" | "hold" | "release" | "notify" | "annotate")
        || matches!(kind, "update" | "signal" | "suspend" | "resume_job" | "requeue_finished" | "hold_end" | "blame");
    let on_nodes = matches!(kind, "drain" | "resume" | "power" | "reboot" | "blame");
    let on_reservation = kind == "end_reservation";
    let rules = [
        (on_reservation == a.reservation.is_empty(), "only end_reservation takes a reservation, and requires one"),
        (
            !on_job && !on_nodes && !on_reservation && !matches!(kind, "run" | "allow" | "submit" | "warn" | "check"),
            "unknown kind",
        ),
        ((on_job || on_nodes || on_reservation || kind == "submit") && a.reason.is_empty(), "a reason is required"),
        (a.tag.len() > MAX_TAG, "a tag has at most 128 bytes"),
        (on_job && a.job == 0, "it names no job"),
        ((on_nodes || a.on_node) && a.nodes.is_empty(), "it names no nodes"),
        (kind == "check" && a.job == 0 && a.nodes.is_empty(), "it names neither a job nor nodes"),
        ((kind == "blame") == a.cause.is_empty(), "only blame takes a cause, and requires one"),
        (a.cause.len() > 64, "a cause has at most 64 bytes"),
        (kind == "run" && a.command.is_empty(), "it names no command"),
        (!matches!(kind, "run" | "power") && !a.command.is_empty(), "only run and power take a command"),
        (a.split && !a.retry, "split requires retry"),
        (a.undrain && a.power != "powering_down", "undrain requires the power state powering_down"),
        (!matches!(kind, "update" | "submit") && a.set.is_some(), "only update and submit take set"),
        (kind != "submit" && !a.user.is_empty(), "only submit takes a user"),
        (kind == "update" && a.set.is_none(), "it sets no field"),
        (kind == "submit" && (a.job == 0) == a.user.is_empty(), "name either a job to copy or a user"),
        (kind == "signal" && !(1..=64).contains(&a.signal), "the signal must be a number from 1 to 64"),
        (!matches!(a.scope.as_str(), "" | "script" | "all"), "the scope must be script, all or empty"),
        (matches!(kind, "hold_end" | "check") && !(0..=3600).contains(&a.seconds), "seconds must be from 0 to 3600"),
    ];
    rules.into_iter().find(|rule| rule.0).map_or(Ok(()), |rule| Err(rule.1))
}

fn check_grants(a: &Action, grants: &[&str]) -> Result<(), String> {
    let prefix = if a.on_node { "node-command" } else { "command" };
    let action = (a.kind != "run" && a.kind != "warn").then(|| format!("action:{}", a.kind));
    let resume = a.undrain.then(|| "action:resume".to_string());
    let command = (!a.command.is_empty()).then(|| format!("{prefix}:{}", a.command));
    let missing = action.into_iter().chain(resume).chain(command).find(|grant| !grants.contains(&grant.as_str()));
    missing.map_or(Ok(()), |grant| Err(format!("it requires the grant {grant:?}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_undeclared_inputs() {
        let request = r#"{"behind":true,"events":[{"kind":"ended"},{"kind":"power"}],"nodes":[],"running":[]}"#;
        assert_eq!(
            declared(Json::parse(request).unwrap(), &["job-ends", "nodes"], 7).to_string(),
            r#"{"behind":true,"events":[{"kind":"ended"}],"nodes":[],"now":7,"timer":true}"#
        );
    }

    #[test]
    fn checks_form_grants_and_limits() {
        let (run, grants) = (Action::run("mail", ""), ["command:mail", "action:allow"]);
        assert_eq!(check(0, &[run.clone(), Action::allow("lab", "cpu", 1)], &grants), Ok(()));
        assert!(check(MAX_ANSWER + 1, &[], &grants).is_err());
        assert!(check(0, &vec![run.clone(); MAX_ACTIONS + 1], &grants).is_err());
        for (action, want) in [
            (Action::on_job("delete", 1, "r"), "unknown kind"),
            (Action::on_job("cancel", 1, ""), "a reason is required"),
            (Action::on_job("cancel", 0, "r"), "no job"),
            (Action::on_job("drain", 1, "r"), "no nodes"),
            (Action::run("", ""), "no command"),
            (Action::on_job("update", 1, "r"), "no field"),
            (Action::on_job("signal", 1, "r"), "1 to 64"),
            (Action::on_job("submit", 0, "r"), "a job to copy or a user"),
            (Action::on_job("hold_end", 1, "r"), "action:hold_end"),
            (Action::on_nodes("drain", ["n1"], "r"), "action:drain"),
            (Action { on_node: true, nodes: vec!["n1".into()], ..run }, "node-command:mail"),
        ] {
            assert!(check(0, &[action], &grants).unwrap_err().contains(want), "{want}");
        }
    }
}
