-- As at NERSC: a QOS gives a head start in minutes. An accrual limit lets only two jobs of a user gain age.
local offsets = { normal = 0, debug = 1440 }
rowel.rule {
  score = function(job) return offsets[job.qos] * 60 + job.waited_seconds end,
}
