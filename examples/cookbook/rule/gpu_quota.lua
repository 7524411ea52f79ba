-- A GPU quota with a borrowing limit, as in Kueue: an account may use its quota, and borrow some of what the others leave.
rowel.rule {
  on_failure = "deny",
  config = { quotas = {}, borrow = 2 },
  names = { quotas = "account" },

  count = function(job) return { ["of " .. job.account] = job.gpus, all = job.gpus } end,
  defer = function(job, cluster, config)
    if job.gpus == 0 then return end
    local limit, total = (config.quotas[job.account] or 0) + config.borrow, 0
    for _, quota in pairs(config.quotas) do total = total + quota end
    if cluster.counts["of " .. job.account] + job.gpus > limit then
      return "the account may use " .. limit .. " GPUs"
    elseif cluster.counts.all + job.gpus > total then
      return "the quotas of all accounts are in use"
    end
  end,
}
