-- hot_nodes_test.lua
test("keeps only long jobs off a hot node", function()
  local answer = call {
    nodes = { { name = "n1", values = { celsius = 85 } }, { name = "n2" } },
    jobs = { { id = 1, time_seconds = 600 }, { id = 2, time_seconds = 86400 } },
  }
  expect(answer, { deferred = {}, excluded = { { jobs = { 2 }, nodes = { "n1" } } } })
end)

test("defers a paused account", function()
  given { config = { paused = { "lab" } } }
  expect(call { jobs = { { id = 1, account = "lab" } } }.deferred, { { jobs = { 1 }, reason = "paused" } })
end)
