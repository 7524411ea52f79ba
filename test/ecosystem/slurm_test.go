package ecosystem

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// Each testdata/slurm/NAME.sh must print NAME.want, which is what it printed on Slurm with the same nodes.
func TestSlurmRecordings(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "python3", "python3")
	scripts, err := filepath.Glob("testdata/slurm/*.sh")
	if len(scripts) == 0 {
		t.Fatal("no scripts:", err)
	}
	// A script expects an empty cluster to itself.
	idle := make(chan *cluster, 3)
	for range cap(idle) {
		idle <- startCluster(t, defaultSpec, []string{"n0", "n1", "n2", "n3"})
	}
	for _, script := range scripts {
		name := strings.TrimSuffix(script, ".sh")
		t.Run(filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			c := <-idle
			defer func() { idle <- c }()
			c.want(t, readFile(t, script), readFile(t, name+".want"))
			c.want(t, `scancel --me; empty() { [[ -z $(squeue -h) ]]; }; eventually empty`, "")
		})
	}
}
