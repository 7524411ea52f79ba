-- Notes when a job last failed on each node.
rowel.automation {
  inputs = { "job-ends", "state" },
  run = function(request)
    for _, event in ipairs(request.events) do
      if event.job.state == "FAILED" then
        for _, node in ipairs(event.job.nodes) do rowel.state.set(node, event.at) end
      end
    end
  end,
}
