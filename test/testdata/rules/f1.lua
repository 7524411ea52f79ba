-- F1 (Carastan-Santos and de Camargo, 2017), in which the lowest value goes first.
rowel.rule {
  score = function(job) return -(math.log(job.time_seconds, 10) * job.cpus + 870 * math.log(job.submitted / 1000, 10)) end,
}
