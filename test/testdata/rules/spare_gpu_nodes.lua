-- Jobs without GPUs use GPU nodes only while no job waits for GPUs.
rowel.rule {
  on_failure = "deny",
  inputs = { "nodes", "running" },
  run = function(request)
    local gpu_nodes, cpu_jobs, gpu_job_waits = {}, {}, false
    for _, node in ipairs(request.nodes) do
      if node.gpus > 0 then table.insert(gpu_nodes, node.name) end
    end
    for _, job in ipairs(request.jobs) do
      if job.gpus > 0 then gpu_job_waits = true else table.insert(cpu_jobs, job.id) end
    end
    if gpu_job_waits then rowel.exclude(cpu_jobs, gpu_nodes, "a job waits for its GPUs") end
  end,
}
