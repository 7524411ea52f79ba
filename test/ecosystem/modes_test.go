package ecosystem

import (
	"flag"
	"testing"
)

var bothModes = flag.Bool("both-modes", false, "run each tool in strict mode too")

// inEachMode runs a subtest with the specification of each mode.
func inEachMode(t *testing.T, test func(t *testing.T, spec string)) {
	t.Helper()
	t.Run("non-strict", func(t *testing.T) { test(t, defaultSpec) })
	if *bothModes {
		t.Run("strict", func(t *testing.T) { test(t, strictSpec) })
	}
}

// The cluster has applied a file without the mode before the script starts.
func TestNewSiteLeavesStrictModeOnlyOnRequest(t *testing.T) {
	t.Parallel()
	c := startCluster(t, defaultSpec, []string{"n0"}, "MORE_CONFIG=bootstrap { strict = true }")
	c.want(t, `mode() { rowel status | sed -n 's/^Mode *//p'; }
		apply() { rowel apply --yes - <<<"$1" 2>&1 | grep -o 'warning: [^;]*\|^Applied'; mode; }
		mode
		apply 'slurm { cluster_name = "alps" }'
		apply '{"slurm": {"mpi_default": "none"}}'
		apply '{"slurm": {"strict": false}}'
		apply 'slurm { strict = true }'
		apply 'slurm { strict = false }'
		apply 'slurm { strict = true }'
		apply 'slurm {}'`, `strict
Applied
strict
Applied
strict
Applied
non-strict
Applied
strict
Applied
non-strict
Applied
strict
warning: the file turns strict mode off by omitting it
Applied
non-strict
`)
}
