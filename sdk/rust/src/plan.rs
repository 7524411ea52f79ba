//! A policy's answer.

use crate::columns::MINOR;
use std::collections::BTreeMap;

/// What a proposal asks for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Action {
    Start = 1,
    Reserve,
    Preempt,
    Skip,
}

/// Why a job stays pending.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Because {
    Resources = 1,
    Priority,
    Limit,
    Policy,
}

/// One decision of a policy. Jobs, nodes and victims are rows of the picture.
#[derive(Clone, Debug, PartialEq)]
pub struct Proposal {
    pub action: Action,
    pub job: usize,
    pub nodes: Vec<usize>,
    pub victims: Vec<usize>,
    /// The expected start of a reservation, in Unix milliseconds.
    pub at: i64,
    pub because: Option<Because>,
    /// The text for `Because::Policy`.
    pub reason: String,
}

/// The proposals of one cycle, in order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    pub proposals: Vec<Proposal>,
}

/// The parts of a plan that only its encoding shows.
#[derive(Default)]
pub(crate) struct Choices {
    /// Device rows, by the index of a proposal.
    pub gpus: BTreeMap<usize, Vec<usize>>,
    /// Running rows, by job.
    pub license_victims: BTreeMap<usize, Vec<usize>>,
}

const REASON_SECTION: usize = 1;
const GPU_SECTION: usize = 3;
const ORDER_SECTION: usize = 4;

/// Appends u32 values.
pub(crate) fn put(bytes: &mut Vec<u8>, words: &[usize]) {
    for &word in words {
        bytes.extend_from_slice(&(word as u32).to_le_bytes());
    }
}

impl Plan {
    /// Returns the rows of the jobs that start.
    pub fn started(&self) -> Vec<usize> {
        self.proposals.iter().filter(|p| p.action == Action::Start).map(|p| p.job).collect()
    }

    pub(crate) fn add(
        &mut self,
        action: Action,
        job: usize,
        nodes: &[usize],
        because: Option<Because>,
    ) -> &mut Proposal {
        self.proposals.push(Proposal {
            action,
            job,
            nodes: nodes.into(),
            victims: Vec::new(),
            at: 0,
            because,
            reason: String::new(),
        });
        self.proposals.last_mut().unwrap()
    }

    pub(crate) fn encode(&self, cycle: u64, choices: &Choices) -> Vec<u8> {
        let [mut records, mut nodes, mut victims, mut sections]: [Vec<u8>; 4] = Default::default();
        let mut reasons = BTreeMap::from([("", 0)]);
        let append = |list: &mut Vec<u8>, rows: &[usize]| {
            let first = if rows.is_empty() { 0 } else { list.len() / 4 };
            put(list, rows);
            [first, rows.len()]
        };
        for (&job, rows) in &choices.license_victims {
            put(&mut sections, &[ORDER_SECTION, 4 + 4 * rows.len(), job]);
            put(&mut sections, rows);
        }
        for (index, p) in self.proposals.iter().enumerate() {
            for (i, &device) in choices.gpus.get(&index).into_iter().flatten().enumerate() {
                put(&mut sections, &[GPU_SECTION, 8, nodes.len() / 4 + i, device]);
            }
            if !reasons.contains_key(&*p.reason) && reasons.len() <= u16::MAX.into() {
                reasons.insert(&p.reason, reasons.len());
                put(&mut sections, &[REASON_SECTION, p.reason.len()]);
                sections.extend(p.reason.bytes());
            }
            let (because, text) = (p.because.map_or(0, |b| b as usize), reasons.get(&*p.reason).unwrap_or(&0));
            put(&mut records, &[p.action as usize | (because << 8) | (text << 16), p.job]);
            put(&mut records, &append(&mut nodes, &p.nodes));
            records.extend(p.at.to_le_bytes());
            put(&mut records, &append(&mut victims, &p.victims));
        }
        let mut header = [&b"RWLR\x01\x00"[..], &MINOR.to_le_bytes()].concat();
        let size = 32 + records.len() + nodes.len() + victims.len() + sections.len();
        put(&mut header, &[size, self.proposals.len(), nodes.len() / 4, victims.len() / 4]);
        header.extend(cycle.to_le_bytes());
        [header, records, nodes, victims, sections].concat()
    }

    #[cfg(not(target_arch = "wasm32"))]
    pub(crate) fn decode(bytes: &[u8]) -> Plan {
        use crate::picture::word;
        use {Action::*, Because::*};

        let (records, rest) = bytes[32..].split_at(32 * word(bytes, 12));
        let (nodes, rest) = rest.split_at(4 * word(bytes, 16));
        let (victims, mut sections) = rest.split_at(4 * word(bytes, 20));
        let mut reasons = vec![String::new()];
        while !sections.is_empty() {
            let (body, rest) = sections[8..].split_at(word(sections, 4));
            if word(sections, 0) == REASON_SECTION {
                reasons.push(String::from_utf8_lossy(body).into());
            }
            sections = rest;
        }
        let rows = |list, range: &[u8]| (0..word(range, 4)).map(|i| word(list, 4 * (word(range, 0) + i))).collect();
        let proposals = records.chunks(32).map(|record| Proposal {
            action: [Start, Reserve, Preempt, Skip][record[0] as usize - 1],
            job: word(record, 4),
            nodes: rows(nodes, &record[8..]),
            victims: rows(victims, &record[24..]),
            at: i64::from_le_bytes(record[16..24].try_into().unwrap()),
            because: [Resources, Priority, Limit, Policy].into_iter().find(|&b| b as u8 == record[1]),
            reason: reasons[word(record, 0) >> 16].clone(),
        });
        Plan { proposals: proposals.collect() }
    }
}
