package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

const siteOptions = `option "uenv" {
  help  = "environment to mount"
  value = "NAME"
}
option "gpu_cmode" {
  help    = "compute mode"
  value   = "MODE"
  implied = "shared"
}
option "nvmps" { help = "start MPS" }
`

func TestSiteOptions(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newCluster(t, 1, "")
	prolog := writeFile(t, c.dir, "prolog", "#!/bin/sh\necho export SEEN=$ROWEL_HINT_UENV/$ROWEL_HINT_GPU_CMODE/$ROWEL_HINT_NVMPS\n", 0o755)
	c.addAgent("n1", 2, `control_groups = "off"`, fmt.Sprintf("}\nhooks {\ntask_prolog = %q", prolog))
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", siteOptions, 0o644))
	writeFile(t, c.dir, "job", "#!/bin/sh\n#SBATCH --uenv 'a b' --nvmps -o out\n#SBATCH --gpu_cmode\necho $SEEN\n", 0o755)
	for name, text := range map[string]string{"part": `help = "x"`, "Up": `help = "x"`, "silent": ""} {
		writeFile(t, c.dir, name, fmt.Sprintf("option %q { %s }\n", name, text), 0o644)
	}
	check := func(line, want string, wantCode int) {
		t.Helper()
		stdout, stderr, code := cli(t, c, "", strings.Fields(line)...)
		if !strings.Contains(stdout+stderr, want) || code != wantCode || strings.Contains(stderr, "no effect") {
			t.Errorf("%s exits with %d, want %d and %q:\n%s%s", line, code, wantCode, want, stdout, stderr)
		}
	}
	check("srun --uenv gnu:1,x=2 --nvmps printenv SEEN", "gnu:1,x=2//1\n", 0)
	check("srun -n2 --gpu_cmode printenv SEEN", "/shared/\n/shared/\n", 0)
	check("salloc --uenv=job --nvmps "+rowel+" srun --uenv=step printenv SEEN", "step//1\n", 0)
	check("sbatch --wait --gpu_cmode=own job", "Submitted", 0)
	c.awaitFile("out", "a b/own/1", 1)
	check("sbatch --help", "--gpu_cmode[=MODE]       compute mode\n", 0)
	check("sbatch --uenw=a job", "unknown option", 255)
	check("squeue --uenv=a", "unknown option", 1)
	check("sbatch --nvmps=1 job", "--nvmps takes no value", 255)
	check("sbatch --uenv", "--uenv needs a value", 255)
	check("apply --yes part", "conflicts with Rowel's --partition", 65)
	check("apply --yes Up", "invalid option name", 65)
	check("apply --yes silent", "requires help", 65)

	module := buildGuest(t, "../../plugins/admission/lua")
	rule := c.install(t, module)
	c.rowel("plugin", "activate", rule.String(), "--file", writeFile(t, c.dir, "job_submit.lua", `function slurm_job_submit(job)
		if job.hints.uenv == "old" then slurm.log_user("old is gone") return slurm.ERROR end
		return slurm.SUCCESS
	end
	function slurm_job_modify() return slurm.SUCCESS end`, 0o644))
	check("sbatch --uenv=old job", "old is gone", 1)
	check("sbatch --uenv=new job", "Submitted", 0)

	writeFile(t, c.dir, "old", "#!/bin/sh\n#SBATCH --uenv=old\n", 0o755)
	check("plugin check --file job_submit.lua --submission old "+module, "old is gone", 0)

	c.automate(t, "scrontab", "{}")
	check("scrontab "+writeFile(t, c.dir, "table", "#SCRON --uenv=old\n@daily true\n", 0o644), "old is gone", 1)

	c.rowel("plugin", "activate", writeFile(t, c.dir, "wait.lua", `rowel.rule { defer = function(job) return rowel.hint(job, "uenv") end }`, 0o644))
	id := strings.TrimSpace(c.rowel("sbatch", "--parsable", "--uenv=unmounted", "job"))
	eventually(t, hangTimeout, "the scheduling rule reads the option", func() bool { return strings.Contains(c.rowel("explain", id), ": unmounted") })
}
