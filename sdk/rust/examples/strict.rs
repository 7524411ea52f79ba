//! Starts jobs strictly in priority order. A job with the hint `wait-for` is deferred.

use rowel::{Because, Cycle, Json, Plugin, Policy};

struct Strict;

rowel::policy!(Strict);

impl Plugin for Strict {
    const NAME: &'static str = "strict-rust";
    const VERSION: &'static str = "1.0.0";
    const INPUTS: &'static [&'static str] = &["jobs"];

    fn new(_: &Json) -> Result<Self, String> {
        Ok(Strict)
    }
}

impl Policy for Strict {
    fn schedule(&mut self, cycle: &mut Cycle) {
        let (p, mut blocked) = (cycle.picture, false);
        for job in p.queue() {
            if let Some(awaited) = p.lookup(p.job_hints[job], "wait-for") {
                cycle.defer(job, &format!("waiting for {awaited}"));
            }
            while !blocked && cycle.left(job) > 0 && cycle.start(job, &cycle.first_fit(job)) {}
            if cycle.left(job) > 0 {
                cycle.skip(job, if blocked { Because::Priority } else { Because::Resources });
                blocked = true;
            }
        }
    }
}
