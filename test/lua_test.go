package test

import (
	"strings"
	"testing"
)

const jobSubmitLua = `#!/usr/bin/env lua
local site = require "site"

function slurm_job_submit(job, partitions, uid)
  if job.min_nodes == slurm.NO_VAL then
    slurm.log_user("no node count")
    slurm.log_user("add -N%u", 1)
    return slurm.ESLURM_INVALID_NODE_COUNT
  end
  if job.name == "buffer" then job.burst_buffer = "x" end
  if job.gres and not job.partition then job.partition = partitions.long.name end
  job.environment.SITE = site.name
  return slurm.SUCCESS
end

function slurm_job_modify(job, old, partitions, uid)
  if job.partition then job.comment, job.features, job.gres = "from " .. old.partition, "fast", "gpu:2" end
  if job.name then job.wckey = job.name end
  return slurm.SUCCESS
end
`

func TestLuaScriptJudgesSubmissionsAndUpdates(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.addAgent("n1", 2, `gres = "gpu:a100:4"`)
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", admissionSpec, 0o644))
	rule := c.install(t, buildGuest(t, "../../plugins/admission/lua"))
	large := strings.Repeat("-- more than a configuration holds\n", 2000) + "return {name = 'north'}"
	c.rowel("plugin", "activate", rule.String(),
		"--file", writeFile(t, c.dir, "job_submit.lua", jobSubmitLua, 0o644),
		"--file", writeFile(t, c.dir, "site.lua", large, 0o644))
	for _, step := range []struct {
		line string
		ok   bool
		says string
	}{
		{"submit --wrap true", false, "no node count\nrowel: add -N1"},
		{"submit --wrap true -N1 -J buffer", false, "job_submit.lua:10: unsupported field: cannot set job_desc.burst_buffer"},
		{"submit --wrap true -N1 -H --gres=gpu --policy-hint a=1,2 --policy-hint b=3", true, "no effect in partition long"},
		{"update 1 -p main", true, "no effect in partition main"},
		{"job show 1", true, "PolicyHints=a=1,2,b=3"},
		{"job show 1", true, "from long"},
		{"job show 1", true, "Features=fast"},
		{"job show 1", true, "TresPerNode=gpu:2"},
		{"scontrol update JobId=1 JobName=x", false, "amends wckey"},
		{"run -N1 --input=none printenv SITE", true, "north"},
		{"alloc -N1 printenv SITE", true, "north"},
	} {
		stdout, stderr, code := cli(t, c, "", strings.Fields(step.line)...)
		if (code == 0) != step.ok || !strings.Contains(stdout+stderr, step.says) {
			t.Errorf("rowel %s: exit %d, want %q in:\n%s%s", step.line, code, step.says, stdout, stderr)
		}
	}
}
