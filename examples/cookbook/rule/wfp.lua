-- WFP, as published by the Argonne Leadership Computing Facility: large jobs, and those that have waited long for their
-- length, go first.
rowel.rule {
  score = function(job)
    if job.time_seconds == 0 then return 0 end -- no time limit
    return (job.waited_seconds / job.time_seconds) ^ 3 * job.node_count
  end,
}
