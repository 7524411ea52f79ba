test("only a rerun has a preference", function()
  local answer = call {
    jobs = { { id = 1 }, { id = 2, attempt = 2, earlier_nodes = { "n1" } } },
    nodes = { { name = "n1" }, { name = "n2" } },
  }
  expect(answer.preferred, { { jobs = { 2 }, scores = { -1, 0 } } })
end)
