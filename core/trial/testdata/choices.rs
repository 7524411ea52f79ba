//! Choices starts job 1 on the last GPU, and prefers the holders of licenses in the order of the input.

use rowel::{Cycle, Json, Plugin, Policy};

struct Choices;

rowel::policy!(Choices);

impl Plugin for Choices {
    const NAME: &'static str = "choices";
    const VERSION: &'static str = "1.0.0";

    fn new(_: &Json) -> Result<Self, String> {
        Ok(Choices)
    }
}

impl Policy for Choices {
    fn schedule(&mut self, cycle: &mut Cycle) {
        let p = cycle.picture;
        let last = p.device_node.len() - 1;
        let holders: Vec<_> = p.reclaim_holder.iter().map(|&row| row as usize).collect();
        cycle.start(0, &[0]);
        assert!(!cycle.start_on_gpus(1, &[0], &[last]) && !cycle.order_license_victims(0, &holders));
        cycle.start_on_gpus(1, &[p.device_node[last] as usize], &[last]);
        cycle.order_license_victims(p.reclaim_job[0] as usize, &holders);
    }
}
