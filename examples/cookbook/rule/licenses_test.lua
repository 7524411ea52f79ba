test("running jobs count against the server's licenses", function()
  given { feeds = { licenses = '{"matlab": 3}' } }
  expect(call {
    running = { { id = 1, request = { licenses = "matlab:2" } } },
    jobs = { { id = 2, request = { licenses = "matlab,ansys:9" } }, { id = 3, request = { licenses = "matlab:2" } } },
  }.deferred, { { jobs = { 3 } } })
end)
