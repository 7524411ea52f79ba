//! The columns of the scheduling input: number, name, type and type code.

// BEGIN GENERATED columns: go test ./sdk/abi -update
pub const MINOR: u16 = 8;

crate::picture::columns! {
    1 node_cpus: u32 = 3,
    2 node_memory: u32 = 3,
    3 node_cpus_free: u32 = 3,
    4 node_memory_free: u32 = 3,
    5 node_weight: u32 = 3,
    6 node_name: u32 = 3,
    20 job_id: u64 = 4,
    21 job_priority: u32 = 3,
    22 job_submitted: i64 = 5,
    23 job_nodes: u32 = 3,
    24 job_cpus: u32 = 3,
    25 job_memory: u32 = 3,
    26 job_limit: u32 = 3,
    27 job_set: u32 = 3,
    28 job_count: u32 = 3,
    29 job_user: u32 = 3,
    30 job_demand: u32 = 3,
    31 job_takes: u32 = 3,
    32 job_level: u32 = 3,
    40 running_job: u64 = 4,
    41 running_node: u32 = 3,
    42 running_cpus: u32 = 3,
    43 running_memory: u32 = 3,
    44 running_end: i64 = 5,
    45 running_priority: u32 = 3,
    46 running_demand: u32 = 3,
    47 running_level: u32 = 3,
    48 running_ending: u8 = 1,
    60 set_bits: u64 = 4,
    61 string_ends: u32 = 3,
    62 string_bytes: u8 = 1,
    70 gres_kind: u32 = 3,
    71 gres_of: u32 = 3,
    72 gres_total: u32 = 3,
    73 gres_free: u32 = 3,
    74 demand_whole: u8 = 1,
    75 demand_gres: u32 = 3,
    80 limit_left: u64 = 4,
    81 takes_end: u32 = 3,
    82 takes_limit: u32 = 3,
    83 takes_amount: u64 = 4,
    90 level_tier: u32 = 3,
    91 level_preempt: u8 = 1,
    92 level_over: u64 = 4,
    100 promise_job: u32 = 3,
    101 promise_at: i64 = 5,
    102 promise_end: u32 = 3,
    103 promise_node: u32 = 3,
    /// With the input "labels", a list of pairs.
    7 node_labels: u32 = 3,
    /// With the input "labels", a list of pairs.
    8 node_features: u32 = 3,
    /// With the input "load".
    9 node_load: u32 = 3,
    14 job_override: u8 = 1,
    /// With the input "ages".
    12 job_ages_since: i64 = 5,
    16 job_preference: u32 = 3,
    /// With the input "shares".
    18 job_split: u32 = 3,
    /// With the input "peers".
    19 job_peers: u32 = 3,
    /// With the input "jobs", a string.
    33 job_account: u32 = 3,
    /// With the input "jobs", a string.
    34 job_qos: u32 = 3,
    /// With the input "jobs", a string.
    35 job_partition: u32 = 3,
    /// With the input "jobs", a string.
    36 job_name: u32 = 3,
    /// With the input "jobs", a string.
    37 job_comment: u32 = 3,
    /// With the input "jobs", a list of pairs.
    38 job_hints: u32 = 3,
    /// With the input "jobs", a list of pairs.
    39 job_licenses: u32 = 3,
    /// With the input "running", a string.
    49 running_account: u32 = 3,
    /// With the input "running", a string.
    50 running_qos: u32 = 3,
    /// With the input "running", a string.
    51 running_partition: u32 = 3,
    /// With the input "running", a string.
    52 running_name: u32 = 3,
    /// With the input "running", a string.
    53 running_comment: u32 = 3,
    /// With the input "running", a list of pairs.
    54 running_hints: u32 = 3,
    /// With the input "running", a list of pairs.
    55 running_licenses: u32 = 3,
    /// With the input "running", a string.
    56 running_user: u32 = 3,
    /// With the input "running".
    57 running_start: i64 = 5,
    /// With the input "peers".
    58 running_peers: u32 = 3,
    59 running_cost: u32 = 3,
    /// With the input "shares".
    104 promise_tasks: u32 = 3,
    /// With the input "shares".
    105 promise_gres: u32 = 3,
    110 pair_end: u32 = 3,
    112 pair_key: u32 = 3,
    113 pair_value: u32 = 3,
    /// With the input "usage", a string.
    120 usage_account: u32 = 3,
    /// With the input "usage", a string.
    121 usage_user: u32 = 3,
    /// With the input "usage".
    122 usage_parent: u32 = 3,
    /// With the input "usage".
    123 usage_shares: u32 = 3,
    /// With the input "usage".
    124 usage_used: u64 = 4,
    /// With the input "usage", a string.
    130 quota_scope: u32 = 3,
    /// With the input "usage", a string.
    131 quota_name: u32 = 3,
    /// With the input "usage", a string.
    132 quota_user: u32 = 3,
    /// With the input "usage", a string.
    133 quota_resource: u32 = 3,
    /// With the input "usage".
    134 quota_max: u64 = 4,
    /// With the input "usage".
    135 quota_used: u64 = 4,
    /// With the input "finished".
    140 finished_job: u64 = 4,
    /// With the input "finished".
    141 finished_sequence: u64 = 4,
    /// With the input "finished", a string.
    142 finished_user: u32 = 3,
    /// With the input "finished", a string.
    143 finished_account: u32 = 3,
    /// With the input "finished", a string.
    144 finished_name: u32 = 3,
    /// With the input "finished", a string.
    145 finished_state: u32 = 3,
    /// With the input "finished".
    146 finished_submitted: i64 = 5,
    /// With the input "finished".
    147 finished_start: i64 = 5,
    /// With the input "finished".
    148 finished_end: i64 = 5,
    /// With the input "finished".
    149 finished_run_time: u32 = 3,
    /// With the input "finished".
    150 finished_limit: u32 = 3,
    /// With the input "finished".
    151 finished_nodes: u32 = 3,
    /// With the input "finished".
    152 finished_cpus: u32 = 3,
    /// With the input "shares".
    160 split_min_nodes: u32 = 3,
    /// With the input "shares".
    161 split_max_nodes: u32 = 3,
    /// With the input "shares".
    162 split_tasks: u32 = 3,
    /// With the input "shares".
    163 split_max_tasks: u32 = 3,
    /// With the input "shares".
    164 split_gres: u32 = 3,
    /// With the input "shares".
    165 split_min_cpus: u32 = 3,
    /// With the input "shares".
    166 split_task_cpus: u32 = 3,
    /// With the input "shares".
    167 split_unit_cpus: u32 = 3,
    /// With the input "shares".
    168 split_core_use: u32 = 3,
    /// With the input "shares".
    169 split_core_cpus: u32 = 3,
    /// With the input "shares".
    170 split_memory: u32 = 3,
    /// With the input "shares".
    171 split_memory_per_cpu: u32 = 3,
    /// With the input "shares".
    172 split_unit_memory: u32 = 3,
    /// With the input "shares".
    173 split_demand: u32 = 3,
    /// With the input "shares".
    174 split_unit_demand: u32 = 3,
    180 device_node: u32 = 3,
    181 device_kind: u32 = 3,
    182 device_shard_kind: u32 = 3,
    183 device_shards: u32 = 3,
    184 device_free: u32 = 3,
    186 deviceuse_running: u32 = 3,
    187 deviceuse_device: u32 = 3,
    188 deviceuse_shards: u32 = 3,
    190 reclaim_job: u32 = 3,
    192 reclaim_holder: u32 = 3,
    /// With the input "components".
    194 component_job: u32 = 3,
    /// With the input "components".
    195 component_leader: u32 = 3,
    /// With the input "alternatives".
    196 alternative_job: u32 = 3,
    /// With the input "alternatives".
    197 alternative_default: u32 = 3,
    200 preference_rank: u32 = 3,
}
// END GENERATED
