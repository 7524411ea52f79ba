test("a job costs the time since its checkpoint or its start", function()
  local answer = call { now = 9000000, running = {
    { id = 1, start = 1000000, values = { checkpoint = 8000 } },
    { id = 2, start = 5000000 },
    { id = 3, start = 7000000, values = { checkpoint = 2000 } },
  } }
  expect(answer.costs, { 1000000, 4000000, 2000000 })
end)
