package nodes

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
)

func TestNodeChangesHandsOnlyDrainedAndEmpty(t *testing.T) {
	moved, silent, fault := &Drain{Reason: "rowel : Not responding"}, &Drain{Reason: "Not responding"}, &Drain{Reason: "DIMM"}
	guarded, kept := &Drain{Reason: inUse}, &Drain{Reason: Kept}
	for name, c := range map[string]struct {
		sides
		want [3]step // by direction
	}{
		"in service in both":   {sides{agentUp: true}, [3]step{guard, guard, keep}},
		"Slurm's":              {sides{rowel: guarded}, [3]step{"", drainSlurm, keep}},
		"draining in Slurm":    {sides{slurm: moved, rowel: guarded, slurmBusy: true}, [3]step{"", "", keep}},
		"resumed too early":    {sides{slurm: fault, slurmBusy: true, agentUp: true}, [3]step{guard, guard, keep}},
		"empty":                {sides{slurm: moved, rowel: guarded}, [3]step{resumeRowel, resumeRowel, keep}},
		"slurmd may return":    {sides{slurm: silent, rowel: guarded, agentUp: true}, [3]step{"", drainSlurm, keep}},
		"slurmd was replaced":  {sides{slurm: silent, agentUp: true}, [3]step{"", drainSlurm, keep}},
		"draining in Rowel":    {sides{slurm: moved, rowel: kept, rowelBusy: true}, [3]step{"", resumeRowel, ""}},
		"ready to return":      {sides{slurm: moved, rowel: kept}, [3]step{"", resumeRowel, resumeSlurm}},
		"faulty in Rowel":      {sides{slurm: moved, rowel: fault}, [3]step{}},
		"returned and in use":  {sides{rowel: kept}, [3]step{"", drainSlurm, ""}},
		"Slurm sees the fault": {sides{slurm: fault, rowel: guarded}, [3]step{"", "", keep}},
	} {
		for to, want := range c.want {
			if got := c.next(move.Direction(to)); got != want {
				t.Errorf("%s, direction %d: got %q, want %q", name, to, got, want)
			}
		}
	}
}
