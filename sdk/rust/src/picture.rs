//! Decoding and reading the scheduling input.

use crate::Picture;
use std::cmp::Reverse;
use std::ops::Range;

/// The `job_limit` of a job without a time limit.
pub const NO_LIMIT: u32 = u32::MAX;
/// The `running_end` of a job without a time limit.
pub const NEVER: i64 = (1 << 62) - 1;
/// The `node_load` of a node that has not reported it.
pub const UNMEASURED: u32 = u32::MAX;

/// Declares `Picture` from the generated table.
macro_rules! columns {
    ($($(#[$doc:meta])* $id:literal $name:ident: $type:ty = $code:literal,)*) => {
        /// The scheduling input, as parallel columns with a row for each node, pending job or running placement.
        /// docs/reference/abi.md describes them. The columns of an input that the plugin does not declare are empty.
        #[derive(Clone, Debug, Default)]
        pub struct Picture {
            pub cycle: u64,
            /// Unix milliseconds.
            pub now: i64,
            pub seed: u64,
            $($(#[$doc])* pub $name: Vec<$type>,)*
        }

        impl Picture {
            pub(crate) fn read_column(&mut self, id: u16, bytes: &[u8], count: usize) {
                match id {
                    $($id => self.$name = $crate::picture::elements(bytes, count, <$type>::from_le_bytes),)*
                    _ => {}
                }
            }

            /// Returns the number, type code, length and bytes of each column.
            #[cfg(not(target_arch = "wasm32"))]
            pub(crate) fn columns(&self) -> Vec<(usize, usize, usize, Vec<u8>)> {
                vec![$(($id, $code, self.$name.len(), $crate::testing::bytes(&self.$name, <$type>::to_le_bytes)),)*]
            }
        }
    };
}
pub(crate) use columns;

pub(crate) fn elements<T, const N: usize>(bytes: &[u8], count: usize, read: impl Fn([u8; N]) -> T) -> Vec<T> {
    bytes[..count * N].chunks_exact(N).map(|chunk| read(chunk.try_into().unwrap())).collect()
}

/// Reads a u32.
pub(crate) fn word(bytes: &[u8], at: usize) -> usize {
    u32::from_le_bytes(bytes[at..at + 4].try_into().unwrap()) as usize
}

/// Returns the elements of an entry in a column of end offsets.
pub(crate) fn span(ends: &[u32], entry: u32) -> Range<usize> {
    match entry as usize {
        0 => 0..ends.first().map_or(0, |&end| end as usize),
        i => ends[i - 1] as usize..ends[i] as usize,
    }
}

/// Reports whether one of consecutive bit sets, each over `size` elements, has an element.
pub(crate) fn contains(sets: &[u64], size: usize, set: u32, element: usize) -> bool {
    (sets[set as usize * size.div_ceil(64) + element / 64] >> (element % 64)) & 1 != 0
}

impl Picture {
    pub(crate) fn decode(bytes: &[u8]) -> Picture {
        assert!(bytes.starts_with(b"RWLP\x01\x00"), "not a scheduling input of ABI 1");
        let header = elements(&bytes[16..], 3, u64::from_le_bytes);
        let mut p = Picture { cycle: header[0], now: header[1] as i64, seed: header[2], ..Picture::default() };
        for entry in bytes[64..].chunks(16).take(word(bytes, 12)) {
            p.read_column(word(entry, 0) as u16, &bytes[word(entry, 4)..], word(entry, 8));
        }
        // The host omits these columns when they are all zero.
        let (jobs, running, gres) = (p.jobs().len(), p.running_job.len(), p.nodes().len() * p.gres_kind.len());
        let levels = p.level_tier.len().max(1);
        for (column, rows) in [
            (&mut p.job_demand, jobs),
            (&mut p.job_takes, jobs),
            (&mut p.job_level, jobs),
            (&mut p.running_demand, running),
            (&mut p.running_level, running),
            (&mut p.gres_total, gres),
            (&mut p.gres_free, gres),
            (&mut p.level_tier, levels),
        ] {
            column.resize(rows, 0);
        }
        p.running_ending.resize(running, 0);
        p.level_preempt.resize(levels, 0);
        p.level_over.resize(levels * levels.div_ceil(64), 0);
        p.demand_whole.resize(p.demand_whole.len().max(1), 0);
        p.demand_gres.resize(p.demand_whole.len() * p.gres_kind.len(), 0);
        p
    }

    /// Returns the rows of the nodes.
    pub fn nodes(&self) -> Range<usize> {
        0..self.node_cpus.len()
    }

    /// Returns the rows of the pending jobs.
    pub fn jobs(&self) -> Range<usize> {
        0..self.job_id.len()
    }

    /// Returns the pending jobs by tier, priority and ID.
    pub fn queue(&self) -> Vec<usize> {
        let mut jobs: Vec<_> = self.jobs().collect();
        jobs.sort_by_key(|&j| {
            (Reverse((self.level_tier[self.job_level[j] as usize], self.job_priority[j])), self.job_id[j])
        });
        jobs
    }

    /// Reports whether a node is in a job's node set.
    pub fn may_run(&self, job: usize, node: usize) -> bool {
        contains(&self.set_bits, self.nodes().len(), self.job_set[job], node)
    }

    /// Returns the text for a value of a string column, such as `job_user`.
    pub fn string(&self, number: u32) -> &str {
        std::str::from_utf8(&self.string_bytes[span(&self.string_ends, number)]).unwrap_or("\u{fffd}")
    }

    /// Returns the keys and values for a value of a list column, such as `node_labels` or `job_hints`.
    pub fn pairs(&self, list: u32) -> impl Iterator<Item = (&str, &str)> {
        span(&self.pair_end, list).map(|i| (self.string(self.pair_key[i]), self.string(self.pair_value[i])))
    }

    /// Returns the value of a key in such a list.
    pub fn lookup(&self, list: u32, key: &str) -> Option<&str> {
        self.pairs(list).find(|pair| pair.0 == key).map(|pair| pair.1)
    }
}
