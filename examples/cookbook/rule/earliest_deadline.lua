-- Earliest deadline first. Jobs without --deadline come last.
rowel.rule {
  inputs = { "requests" },
  score = function(job)
    return job.request.deadline > 0 and -job.request.deadline or -math.huge
  end,
}
