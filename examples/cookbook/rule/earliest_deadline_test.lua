test("a job without a deadline is last", function()
  expect(call { jobs = { { id = 1 }, { id = 2, request = { deadline = NOW } } } }.scores, { -math.huge, -NOW })
end)
