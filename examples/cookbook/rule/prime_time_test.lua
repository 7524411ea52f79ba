test("a long job waits for the evening, also in summer time", function()
  local morning = os.time { year = 2030, month = 7, day = 1, hour = 7 } * 1000 -- in UTC; 09:00 in Berlin
  expect(call {
    now = morning, time_zone = "CET-1CEST,M3.5.0,M10.5.0/3",
    jobs = { { id = 1, time_seconds = 3600 }, { id = 2, time_seconds = 86400 } },
  }.deferred, { { jobs = { 2 }, ["until"] = morning + 9 * 3600000 } })
end)
