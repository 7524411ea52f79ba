test("a short job gains faster than a large one", function()
  expect(call { jobs = {
    { id = 1, node_count = 4, time_seconds = 7200, waited_seconds = 3600 },
    { id = 2, node_count = 1, time_seconds = 1800, waited_seconds = 3600 },
  } }.scores, { 0.5, 8 })
end)
