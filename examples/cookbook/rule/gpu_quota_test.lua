test("an account borrows up to its limit", function()
  given { config = { quotas = { a = 2, b = 4 }, borrow = 1 } }
  expect(call {
    running = { { id = 1, account = "a", gpus = 2 } },
    jobs = { { id = 2, account = "a", gpus = 1 }, { id = 3, account = "a", gpus = 2 }, { id = 4, account = "b", gpus = 5 } },
  }.deferred, { { jobs = { 3 }, reason = "may use 3 GPUs" }, { jobs = { 4 }, reason = "all accounts" } })
end)
