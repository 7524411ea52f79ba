//! Limits each user to the number of submissions in the feed `tickets`, such as `{"ada": 2}`.

use rowel::{data, Admission, Json, Plugin, Verdict};

struct Tickets;

rowel::admission!(Tickets);

impl Plugin for Tickets {
    const NAME: &'static str = "tickets";
    const VERSION: &'static str = "1.0.0";
    const INPUTS: &'static [&'static str] = &["state", "feed:tickets"];

    fn new(_: &Json) -> Result<Self, String> {
        Ok(Tickets)
    }
}

impl Admission for Tickets {
    const DENY_ON_FAILURE: bool = false;

    fn admit(&mut self, request: &Json) -> Verdict {
        let Some(feed) = data::read_feed("tickets") else { return Verdict::Accept };
        let tickets = Json::parse(feed).expect("read the feed");
        for user in data::keys("").iter().filter(|user| tickets[user] == Json::Null) {
            data::set(user, "");
        }
        let user = request["user"].as_str().unwrap_or_default();
        let used = data::get(user).and_then(|value| Json::parse(value).ok()?.as_u64()).unwrap_or(0);
        if used >= tickets[user].as_u64().unwrap_or(0) {
            return Verdict::Reject(format!("all {used} tickets are used"));
        }
        data::set(user, (used + 1).to_string());
        Verdict::Accept
    }
}

#[test]
fn counts_submissions() {
    use rowel::testing::{admit, put_feed, NOW};

    put_feed("tickets", format!("{:100}", r#"{"ada": 2}"#).as_bytes(), NOW);
    data::set("former", "7");
    for want in [Verdict::Accept, Verdict::Accept, Verdict::Reject("all 2 tickets are used".into())] {
        assert_eq!(admit::<Tickets>("", r#"{"user": "ada"}"#), want);
    }
    assert_eq!(data::keys(""), ["ada"]);
}
