-- Prefers the coolest nodes, by the value celsius that a health check publishes. Unmeasured nodes come last.
rowel.rule {
  prefer = function(job, node) return -(node.values.celsius or 1000) end,
}
