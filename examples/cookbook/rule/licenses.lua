-- Leaves room for the licenses in use outside the cluster. The feed licenses has those that the license server can give
-- to the cluster, such as {"matlab": 7}.
local function licenses_of(job)
  local wanted = {}
  for name, count in job.request.licenses:gmatch("([^:,]+):?(%d*)") do wanted[name] = tonumber(count) or 1 end
  return wanted
end

rowel.rule {
  on_failure = "deny",
  inputs = { "requests", "feed:licenses" },
  count = licenses_of,
  defer = function(job, cluster)
    for name, count in pairs(licenses_of(job)) do
      local available = rowel.json.decode(rowel.feed("licenses") or "{}")[name] or math.huge
      if cluster.counts[name] + count > available then return "too few " .. name .. " licenses are free on the license server" end
    end
  end,
}
