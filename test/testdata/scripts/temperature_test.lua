-- temperature_test.lua
test("drains a node at 99 C", function()
  given { files = { ["/sys/class/thermal/thermal_zone0/temp"] = "99000\n" } }
  expect(call {}, { verdict = "unfit", reason = "99 C", values = { node = { celsius = 99 } } })
end)
