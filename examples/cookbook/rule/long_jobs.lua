-- Long jobs use only a part of the cluster, as at the Digital Research Alliance of Canada: the nodes with the feature long.
rowel.rule {
  on_failure = "deny",
  config = { max_hours = 24 },

  exclude = function(job, node, cluster, config)
    local is_long = job.time_seconds == 0 or job.time_seconds > config.max_hours * 3600
    if is_long and not rowel.has(node.features, "long") then
      return "it takes jobs of up to " .. config.max_hours .. " hours"
    end
  end,
}
