-- Rejects every job with the fields of its job_desc. job_desc.txt has Slurm's answers.
local fields = [[account acctg_freq admin_comment argc argv array_inx batch_features begin_time bitflags boards_per_node
burst_buffer clusters comment container contiguous cores_per_socket cpu_freq_gov cpu_freq_max cpu_freq_min cpus_per_task
cpus_per_tres cron_job default_account default_qos delay_boot dependency end_time exc_nodes extra features gres het_job_offset
immediate licenses mail_type mail_user max_cpus max_nodes mem_per_tres min_cpus min_mem_per_cpu min_mem_per_node min_nodes name
network nice ntasks_per_board ntasks_per_core ntasks_per_gpu ntasks_per_node ntasks_per_socket ntasks_per_tres num_tasks
oversubscribe pack_job_offset partition pn_min_cpus pn_min_memory pn_min_tmp_disk power_flags priority qos reboot req_context
req_nodes req_switch requeue reservation script selinux_context shared site_factor sockets_per_board sockets_per_node
spank_job_env spank_job_env_size std_err std_in std_out threads_per_core time_limit time_min tres_bind tres_freq tres_per_job
tres_per_node tres_per_socket tres_per_task wait4switch wckey work_dir]]

local function show(value)
  if type(value) == "number" then return string.format("%.0f", value) end
  if type(value) == "table" then return tostring(value[0]) .. "," .. table.concat(value, ",") end
  return (tostring(value):gsub("\n# .-\n\n", "\n"):gsub("%s", "_")) -- without the comment in a script from --wrap
end

function slurm_job_submit(job)
  local all = {}
  for name in fields:gmatch("%S+") do all[#all + 1] = name .. "=" .. show(job[name]) end
  slurm.log_user("<%s>", table.concat(all, " "))
  return slurm.ERROR
end

function slurm_job_modify() return slurm.SUCCESS end
