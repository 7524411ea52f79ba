-- A job sort formula as in PBS: fair share, size and age, each from 0 to 1.
rowel.rule {
  score = function(job, cluster)
    local fair_share = job.factors.fair_share / math.max(cluster.weights.fair_share, 1)
    return 1000 * fair_share + 100 * math.min(job.cpus / 8, 1) + 10 * math.min(job.waited_seconds / 86400, 1)
  end,
}
