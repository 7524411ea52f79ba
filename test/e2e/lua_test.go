package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/test/testguest"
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
  job.admin_comment = "from " .. job.alloc_node
  assert(job.alloc_node ~= "")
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
	checkLuaTrial(t, c, rule.String())
	checkJobDescAgainstSlurm(t, c, rule.String())
}

func checkLuaTrial(t *testing.T, c *cluster, rule string) {
	for _, test := range []struct {
		body, config string
		ok           bool
		says         string
	}{
		{`require "posix"`, `{}`, false, "accepts no trial job: script error: a.lua:1: module 'posix' not found"},
		{`if not j.account then return 1 end io.popen("sinfo")`, `{}`, false, `unsupported call io.popen("sinfo")`},
		{`if j.gres then io.popen("sinfo") end`, `{}`, true, "a.lua:1: io.popen runs no program"},
		{`j.comment = j.partition .. parts.later.name`, `{}`, true, "Activated"},
		{`error("x")`, `{"trial": false}`, true, "Activated"},
	} {
		stdout, stderr, code := cli(t, c, "", "plugin", "activate", rule, "--config", writeFile(t, c.dir, "a.json", test.config, 0o644),
			"--file", writeFile(t, c.dir, "a.lua", "function slurm_job_submit(j, parts) "+test.body+" end", 0o644))
		if (code == 0) != test.ok || !strings.Contains(stdout+stderr, test.says) {
			t.Errorf("%s: exit %d, want %q in:\n%s%s", test.body, code, test.says, stdout, stderr)
		}
	}
}

func checkJobDescAgainstSlurm(t *testing.T, c *cluster, rule string) {
	script, _ := filepath.Abs("../testdata/lua/job_submit.lua")
	recording, err := os.ReadFile("../testdata/lua/job_desc.txt")
	if err != nil {
		t.Fatal(err)
	}
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", `partition "main" {}`, 0o644))
	c.rowel("plugin", "activate", rule, "--file", script, "--config", writeFile(t, c.dir, "a.json", `{"slurm_version": "22.05"}`, 0o644))
	writeFile(t, c.dir, "job.sh", "#!/bin/sh\ntrue\n", 0o644)
	byName := func(text string) map[string]string {
		fields := map[string]string{}
		for field := range strings.FieldsSeq(strings.ReplaceAll(text, c.dir, "DIR")) {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		return fields
	}
	lines := strings.Split(strings.TrimSpace(string(recording)), "\n")[1:]
	_, first, _ := strings.Cut(lines[0], "=>")
	for _, line := range lines {
		words, want, _ := strings.Cut(line, "=>")
		cmd := exec.CommandContext(t.Context(), rowel, strings.Fields(words)...)
		cmd.Dir, cmd.Env = c.dir, []string{"TZ=UTC", "PATH=/usr/bin:/bin", "ROWEL_ADDR=" + strings.Join(c.addresses(), ",")}
		cmd.Env = append(cmd.Env, "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
		output, _ := cmd.CombinedOutput() // the script rejects every job
		_, got, _ := strings.Cut(string(output), "<")
		got, _, _ = strings.Cut(got, ">")
		if diff := cmp.Diff(byName(first+want), byName(got)); diff != "" {
			t.Errorf("%s(-Slurm +Rowel):\n%s\n%.200s", words, diff, output)
		}
	}
}
