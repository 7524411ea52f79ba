package nodes

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
)

func TestWhichStatesAreDrains(t *testing.T) {
	for state, want := range map[string]bool{
		"IDLE": false, "IDLE+POWERED_DOWN": false, "MIXED+POWERING_DOWN": false, "IDLE+MAINTENANCE+RESERVED": false,
		"IDLE+DRAIN": true, "DOWN*": true, "DOWN+NOT_RESPONDING": true, "ALLOCATED+FAIL": true, "IDLE*+DRAIN": true,
	} {
		if got := InSlurm(slurmlive.Record{{Key: "State", Value: state}}) != nil; got != want {
			t.Errorf("%s: got %v", state, got)
		}
	}
}

func TestAPassUndoesNothing(t *testing.T) {
	dimm, again := &Drain{Reason: "DIMM", By: "ann"}, &Drain{Reason: "DIMM", By: "ann", Since: time.Unix(9, 0)}
	own, moved, silent := &Drain{Reason: "fan", By: "bob"}, &Drain{Reason: "Rowel: moved"}, &Drain{Reason: "Not responding", Down: true}
	for name, c := range map[string]struct {
		slurm, imported, rowel *Drain
		want                   action
	}{
		"a new fault":                 {dimm, nil, nil, drain},
		"killed before its record":    {dimm, nil, dimm, remember},
		"resumed in Rowel":            {dimm, dimm, nil, nothing},
		"drained again in Slurm":      {again, dimm, nil, drain},
		"another reason in Slurm":     {own, dimm, dimm, drain},
		"resumed in Slurm":            {nil, dimm, dimm, resume},
		"then drained in Rowel":       {nil, dimm, own, forget},
		"drained in both":             {dimm, nil, own, conflict},
		"moved":                       {moved, nil, nil, nothing},
		"a faulty node is moved":      {moved, dimm, dimm, nothing},
		"its slurmd has been stopped": {silent, nil, nil, nothing},
	} {
		if got := decide(c.slurm, c.imported, c.rowel); got != c.want {
			t.Errorf("%s: got action %d, want %d", name, got, c.want)
		}
	}
}
