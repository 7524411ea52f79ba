-- Preempts the job that loses the least time: the one with the newest checkpoint, or else the one that started last.
-- A health check publishes the value checkpoint for a job, in Unix seconds.
rowel.rule {
  preempt_cost = function(job, cluster)
    local saved = math.max(job.start, (job.values.checkpoint or 0) * 1000)
    return cluster.now - saved
  end,
}
