-- Adds to the cluster's priority by account and QOS, like Slurm's site factor.
rowel.rule {
  score = function(job)
    local urgent = job.account == "weather" and job.qos == "production"
    return job.priority + (urgent and 100000 or 0)
  end,
}
