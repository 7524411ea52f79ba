//! Building a plan that the controller accepts.

use crate::picture::{contains, span};
use crate::plan::Choices;
use crate::{truncate, Action, Because, Picture, Plan};
use std::collections::BTreeSet;

const MAX_REASON: usize = 256;

/// One scheduling cycle. It tracks the resources that the proposals leave. Jobs and nodes are rows of the picture.
pub struct Cycle<'a> {
    pub picture: &'a Picture,
    /// By node.
    pub free_cpus: Vec<u32>,
    /// By node, in MiB.
    pub free_memory: Vec<u32>,
    /// By node and kind, like `Picture::gres_free`.
    pub free_gres: Vec<u32>,
    limits: Vec<u64>,
    left: Vec<u32>,
    busy: Vec<bool>,
    preempted: BTreeSet<u64>,
    pub(crate) plan: Plan,
    pub(crate) choices: Choices,
}

impl<'a> Cycle<'a> {
    pub(crate) fn new(picture: &'a Picture) -> Self {
        let mut busy = vec![false; picture.nodes().len()];
        for &node in &picture.running_node {
            busy[node as usize] = true;
        }
        Cycle {
            picture,
            free_cpus: picture.node_cpus_free.clone(),
            free_memory: picture.node_memory_free.clone(),
            free_gres: picture.gres_free.clone(),
            limits: picture.limit_left.clone(),
            left: picture.job_count.clone(),
            busy,
            preempted: BTreeSet::new(),
            plan: Plan::default(),
            choices: Choices::default(),
        }
    }

    /// Returns how many more times a job can start: 0 or 1, or more for an array.
    pub fn left(&self, job: usize) -> u32 {
        self.left[job]
    }

    /// Reports whether the cluster's limits allow one more start of a job.
    pub fn permits(&self, job: usize) -> bool {
        self.takes(job).all(|(limit, amount)| self.limits[limit] >= amount)
    }

    /// Reports whether a job may use a node and the node has room for it now.
    pub fn fits(&self, job: usize, node: usize) -> bool {
        let p = self.picture;
        self.free_cpus[node] >= p.job_cpus[job]
            && self.free_memory[node] >= p.job_memory[job]
            && p.may_run(job, node)
            && !(self.busy[node] && self.exclusive(job))
            && self.gres(job, node).all(|(i, need)| self.free_gres[i] >= need)
    }

    /// Returns the first nodes that fit a job, up to the number that it needs.
    pub fn first_fit(&self, job: usize) -> Vec<usize> {
        self.picture.nodes().filter(|&node| self.fits(job, node)).take(self.picture.job_nodes[job] as usize).collect()
    }

    /// Starts a job on nodes. It returns false, and proposes nothing, if the controller would refuse that.
    pub fn start(&mut self, job: usize, nodes: &[usize]) -> bool {
        if !self.valid(job, nodes) || !nodes.iter().all(|&node| self.fits(job, node)) {
            return false;
        }
        self.allocate(job, nodes);
        self.plan.add(Action::Start, job, nodes, None);
        true
    }

    /// Is `start` with the device row for the job's shards on each node. The controller drops the start if a GPU has too
    /// few shards left, which this does not track.
    pub fn start_on_gpus(&mut self, job: usize, nodes: &[usize], gpus: &[usize]) -> bool {
        let located = gpus.iter().map(|&row| self.picture.device_node.get(row).map(|&node| node as usize));
        let started = located.eq(nodes.iter().copied().map(Some)) && self.start(job, nodes);
        if started {
            self.choices.gpus.insert(self.plan.proposals.len() - 1, gpus.into());
        }
        started
    }

    /// Sets the order in which a job of `reclaim_job` preempts rows of `reclaim_holder` for their licenses. It returns
    /// false if the job lacks no license.
    pub fn order_license_victims(&mut self, job: usize, rows: &[usize]) -> bool {
        let lacks = self.picture.reclaim_job.contains(&(job as u32));
        if lacks {
            self.choices.license_victims.insert(job, rows.into());
        }
        lacks
    }

    /// Reports whether a pending job may preempt the job of a running row.
    pub fn may_preempt(&self, job: usize, row: usize) -> bool {
        let p = self.picture;
        let peer = p.job_peers.get(job).is_some_and(|&group| group != 0 && p.running_peers.get(row) == Some(&group));
        let outranks = |level, other: u32| contains(&p.level_over, p.level_tier.len(), level, other as usize);
        let (own, other) = (p.job_level[job], p.running_level[row]);
        p.running_ending[row] == 0
            && !self.preempted.contains(&p.running_job[row])
            && (outranks(own, other) || peer && !outranks(other, own))
    }

    /// Preempts jobs, each named by one running row, to start a job on nodes. It returns false if that is not allowed.
    /// The controller ignores the proposal if the victims do not free enough.
    pub fn preempt(&mut self, job: usize, nodes: &[usize], victims: &[usize]) -> bool {
        let allowed = victims.iter().filter(|&&row| self.may_preempt(job, row));
        let ids: BTreeSet<_> = allowed.map(|&row| self.picture.running_job[row]).collect();
        if ids.is_empty() || ids.len() != victims.len() || !self.valid(job, nodes) {
            return false;
        }
        self.preempted.extend(ids);
        self.allocate(job, nodes);
        self.plan.add(Action::Preempt, job, nodes, None).victims = victims.into();
        true
    }

    /// Reports where and when, in Unix milliseconds, a job is expected to start. It holds no resources.
    pub fn reserve(&mut self, job: usize, at: i64, nodes: &[usize]) {
        self.plan.add(Action::Reserve, job, nodes, Some(Because::Resources)).at = at;
    }

    /// Gives a standard reason why a job stays pending.
    pub fn skip(&mut self, job: usize, because: Because) {
        self.plan.add(Action::Skip, job, &[], Some(because));
    }

    /// Keeps a job pending, with a reason of up to 256 bytes for `rowel queue` and `rowel explain`.
    pub fn defer(&mut self, job: usize, reason: &str) {
        self.left[job] = 0;
        self.plan.add(Action::Skip, job, &[], Some(Because::Policy)).reason = truncate(reason, MAX_REASON).into();
    }

    /// Checks everything about a placement except free resources.
    fn valid(&self, job: usize, nodes: &[usize]) -> bool {
        let p = self.picture;
        self.left[job] > 0
            && !nodes.is_empty()
            && nodes.len() == p.job_nodes[job] as usize
            && self.permits(job)
            && nodes.iter().all(|node| p.nodes().contains(node) && p.may_run(job, *node))
            && BTreeSet::from_iter(nodes).len() == nodes.len()
    }

    fn allocate(&mut self, job: usize, nodes: &[usize]) {
        let exclusive = self.exclusive(job);
        let take = |free: &mut u32, need| *free = if exclusive { 0 } else { free.saturating_sub(need) };
        for &node in nodes {
            take(&mut self.free_cpus[node], self.picture.job_cpus[job]);
            take(&mut self.free_memory[node], self.picture.job_memory[job]);
            for (i, need) in self.gres(job, node) {
                take(&mut self.free_gres[i], need);
            }
            self.busy[node] = true;
        }
        for (limit, amount) in self.takes(job) {
            self.limits[limit] -= amount;
        }
        self.left[job] -= 1;
    }

    fn exclusive(&self, job: usize) -> bool {
        self.picture.demand_whole[self.picture.job_demand[job] as usize] != 0
    }

    fn takes(&self, job: usize) -> impl Iterator<Item = (usize, u64)> + 'a {
        let p = self.picture;
        span(&p.takes_end, p.job_takes[job]).map(move |i| (p.takes_limit[i] as usize, p.takes_amount[i]))
    }

    /// Returns what a job needs of a node, by index in `free_gres`. An untyped request takes a node's only type.
    fn gres(&self, job: usize, node: usize) -> impl Iterator<Item = (usize, u32)> + 'a {
        let (p, kinds) = (self.picture, self.picture.gres_kind.len());
        (0..kinds).map(move |kind| {
            let (total, untyped) = (&p.gres_total[node * kinds..], p.gres_of[kind] as usize);
            let asked = if total[kind] == total[untyped] { untyped } else { kind };
            (node * kinds + kind, p.demand_gres[p.job_demand[job] as usize * kinds + asked])
        })
    }
}
