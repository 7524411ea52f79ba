-- UNICEP (Tang et al., 2009): small and short jobs first. A serial job divides by zero.
rowel.rule {
  score = function(job) return (job.waited_seconds + 1) / (math.log(job.cpus, 2) * job.time_seconds) end,
}
