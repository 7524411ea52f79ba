-- Size bins, as published by the Oak Ridge Leadership Computing Facility for Frontier: first come, first served, but a
-- large job counts as days older than it is, and a small one may not run long.
local bins = {
  { nodes = 5645, hours = 12, days = 8 },
  { nodes = 1882, hours = 12, days = 4 },
  { nodes = 184, hours = 12, days = 0 },
  { nodes = 92, hours = 6, days = 0 },
  { nodes = 0, hours = 2, days = 0 },
}

local function bin(job)
  for _, b in ipairs(bins) do
    if job.node_count >= b.nodes then return b end
  end
end

rowel.rule {
  score = function(job) return job.waited_seconds + bin(job).days * 86400 end,
  defer = function(job)
    local hours = bin(job).hours
    if job.time_seconds == 0 or job.time_seconds > hours * 3600 then
      return "a job of this size may run for " .. hours .. " hours"
    end
  end,
}
