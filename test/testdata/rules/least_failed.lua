-- Uses first the nodes on which a job has failed least recently.
rowel.rule {
  inputs = { "state:failures" },
  prefer = function(job, node) return -(rowel.state.of("failures")[node.name] or 0) end,
}
