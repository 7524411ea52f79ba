-- Dynamic share, as in IBM LSF: an account's priority is its shares, divided by what its running jobs use. Each start
-- lowers it, so accounts take turns even within one cycle.
rowel.rule {
  config = { shares = {}, per_cpu = 3, per_cpu_hour = 0.7 },
  names = { shares = "account" },

  count = function(job, cluster, config)
    local hours = (cluster.now - job.start) / 3600000
    return { [job.account] = job.cpus * (config.per_cpu + hours * config.per_cpu_hour) }
  end,
  score = function(job, cluster, config)
    return (config.shares[job.account] or 1) / (config.per_cpu + cluster.counts[job.account])
  end,
}
