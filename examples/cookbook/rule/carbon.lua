-- Defers jobs with --policy-hint flexible=yes, for up to a day, while the feed carbon reports a high intensity, such as
-- {"grams_per_kwh": 410}. A missing or stale feed defers nothing.
rowel.rule {
  on_failure = "deny",
  inputs = { "feed:carbon" },
  config = { max_grams = 300 },

  defer = function(job, cluster, config)
    if rowel.hint(job, "flexible") ~= "yes" or job.waited_seconds > 86400 then return end
    local text, updated = rowel.feed("carbon")
    local is_fresh = text and cluster.now - updated < 2 * 3600000
    if is_fresh and rowel.json.decode(text).grams_per_kwh > config.max_grams then
      return "carbon intensity is above " .. config.max_grams .. " g/kWh"
    end
  end,
}
