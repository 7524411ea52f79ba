test("a large job counts as older, and a long small one waits", function()
  local answer = call { jobs = {
    { id = 1, node_count = 1881, time_seconds = 43200, waited_seconds = 86400 },
    { id = 2, node_count = 1882, time_seconds = 43200, waited_seconds = 1 },
    { id = 3, node_count = 91, time_seconds = 7201 },
  } }
  expect(answer.scores, { 86400, 345601, 0 })
  expect(answer.deferred, { { jobs = { 3 }, reason = "a job of this size may run for 2 hours" } })
end)
