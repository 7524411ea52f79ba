-- One row for each finished component of a heterogeneous job. Join it with rowel_jobs USING (cluster, job, submitted_at).
CREATE TABLE rowel_components (
    cluster      text NOT NULL,
    job          bigint NOT NULL,
    submitted_at timestamptz NOT NULL,
    het_job      bigint NOT NULL, -- the leader's ID
    het_offset   bigint NOT NULL, -- from 0
    PRIMARY KEY (cluster, het_job, job, submitted_at)
);
