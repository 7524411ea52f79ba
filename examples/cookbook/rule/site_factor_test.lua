test("only production runs gain", function()
  expect(call { jobs = {
    { id = 1, account = "weather", priority = 500 },
    { id = 2, account = "weather", qos = "production", priority = 7 },
  } }.scores, { 500, 100007 })
end)
