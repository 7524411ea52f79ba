-- hot_nodes.lua
rowel.gate {
  description = "Keeps long jobs off hot nodes, and pauses accounts.",
  inputs = { "nodes" },
  config = { max_celsius = 80, paused = {} },
  names = { paused = "account" },

  run = function(request, config)
    local hot, long, paused = {}, {}, {}
    for _, account in ipairs(config.paused) do paused[account] = true end
    for _, node in ipairs(request.nodes) do
      if (node.values.celsius or 0) > config.max_celsius then table.insert(hot, node.name) end
    end
    for _, job in ipairs(request.jobs) do
      if paused[job.account] then
        rowel.defer(job.id, "the account " .. job.account .. " is paused")
      elseif job.time_seconds == 0 or job.time_seconds > 3600 then
        table.insert(long, job.id)
      end
    end
    rowel.exclude(long, hot, "the node is too hot for long jobs")
  end,
}
