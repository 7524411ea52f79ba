-- Prime time, as in PBS: during the day, by the site's clock, only short jobs start.
rowel.rule {
  on_failure = "deny",
  inputs = { "time-zone" },
  config = { from_hour = 8, to_hour = 18, max_hours = 2, weekends_too = false },

  defer = function(job, cluster, config)
    local now = os.date("*t")
    local is_short = job.time_seconds > 0 and job.time_seconds <= config.max_hours * 3600
    local is_off = (now.wday == 1 or now.wday == 7) and not config.weekends_too
    if is_short or is_off or now.hour < config.from_hour or now.hour >= config.to_hour then return end
    local evening = os.time { year = now.year, month = now.month, day = now.day, hour = config.to_hour }
    return "long jobs start after " .. config.to_hour .. ":00", evening * 1000
  end,
}
