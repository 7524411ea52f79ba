test("running jobs lower their account's priority", function()
  given { config = { shares = { physics = 12 }, per_cpu_hour = 1 } }
  expect(call {
    running = { { id = 1, account = "physics", cpus = 1, start = NOW - 6 * 3600000 } },
    jobs = { { id = 2, account = "physics" }, { id = 3, account = "new" } },
  }.scores, { 1, 1 / 3 })
end)
