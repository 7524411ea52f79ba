-- One row for each finished step. Join it with rowel_jobs USING (cluster, job, attempt, submitted_at).
CREATE TABLE rowel_steps (
    cluster        text NOT NULL,
    job            bigint NOT NULL,
    attempt        bigint NOT NULL,
    step           bigint NOT NULL,
    submitted_at   timestamptz NOT NULL, -- of the job
    name           text NOT NULL,
    state          text NOT NULL,
    exit_code      integer NOT NULL,
    signal         integer NOT NULL,
    started_at     timestamptz NOT NULL,
    ended_at       timestamptz NOT NULL,
    node_list      text NOT NULL,        -- a host list such as n[1-4]
    tasks          bigint NOT NULL,
    cpus           bigint NOT NULL,      -- on all nodes together, like memory_mib and gpus
    memory_mib     bigint NOT NULL,      -- 0: not limited
    gpus           bigint NOT NULL,
    cpu_seconds    double precision NOT NULL, -- used by all tasks
    max_rss_bytes  bigint NOT NULL,      -- of the largest task
    record         bytea NOT NULL,       -- the complete record, for rowel itself
    PRIMARY KEY (cluster, job, attempt, step, submitted_at)
);

-- How far the steps of a cluster have been copied. Written in the transaction that writes the rows.
CREATE TABLE rowel_step_marks (
    cluster_id text PRIMARY KEY,
    mark       bytea NOT NULL
);
