-- One row for each batch of jobs that was imported from Slurm. Written in the transaction that writes its rows.
CREATE TABLE rowel_imports (
    cluster_id text NOT NULL,
    batch      bytea NOT NULL,
    PRIMARY KEY (cluster_id, batch)
);
