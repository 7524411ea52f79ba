test("the coolest node ranks highest", function()
  local answer = call { jobs = { { id = 1 } }, nodes = {
    { name = "warm", values = { celsius = 70 } },
    { name = "cool", values = { celsius = 40 } },
    { name = "unmeasured" },
  } }
  expect(answer.preferred, { { jobs = { 1 }, scores = { -70, -40, -1000 } } })
end)
