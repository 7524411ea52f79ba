//! Proposes the actions in a feed, and keeps its last request.

use rowel::automation::{Action, Answer};
use rowel::{data, Automation, Json, Plugin};

struct Mirror;

rowel::automation!(Mirror);

impl Plugin for Mirror {
    const NAME: &'static str = "mirror";
    const VERSION: &'static str = "1.0.0";
    const INPUTS: &'static [&'static str] = &["state", "feed:actions"];

    fn new(_: &Json) -> Result<Self, String> {
        Ok(Mirror)
    }
}

impl Automation for Mirror {
    fn react(&mut self, request: &Json, answer: &mut Answer) {
        data::set("request", request.to_string());
        let actions = Json::parse(data::read_feed("actions").unwrap()).unwrap();
        answer.actions.extend(actions.items().iter().map(Action::from));
        answer.wake(9);
    }
}
