test("a long job keeps to the nodes for long jobs", function()
  expect(call {
    nodes = { { name = "a", features = { "long" } }, { name = "b" } },
    jobs = { { id = 1, time_seconds = 3600 }, { id = 2, time_seconds = 7 * 86400 } },
  }.excluded, { { jobs = { 2 }, nodes = { "b" } } })
end)
