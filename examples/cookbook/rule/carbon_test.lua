test("only flexible jobs wait", function()
  given { feeds = { carbon = '{"grams_per_kwh": 410}' } }
  expect(call { jobs = { { id = 1 }, { id = 2, hints = { "flexible=yes" } } } }.deferred, { { jobs = { 2 } } })
end)
