package nodes

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
)

// The reasons of the drains by which the import keeps Rowel's jobs off Slurm's nodes.
const (
	inUse = "in use by Slurm" // any import resumes it once Slurm has it drained and empty
	Kept  = "kept for Slurm"  // it may be resumed in Slurm at any time
)

// ForSlurm reports whether a drain's reason in Rowel is one of those.
func ForSlurm(reason string) bool { return reason == inUse || reason == Kept }

// step is the next change to a node that changes hands, as it is reported.
type step string

const (
	guard       step = "drain in Rowel while Slurm can use it"
	keep        step = "drain in Rowel, for Slurm's jobs"
	resumeRowel step = "resume"
	drainSlurm  step = "drain in Slurm"
	resumeSlurm step = "resume in Slurm"
)

// sides is a node's state in both systems.
type sides struct {
	slurm, rowel         *Drain
	slurmBusy, rowelBusy bool
	agentUp              bool
}

// next resumes a node in one system only after it was seen drained and empty in the other.
func (s sides) next(to move.Direction) step {
	open, reason := s.slurm == nil || s.slurm.Unreachable(), cmp.Or(s.rowel, &Drain{}).Reason
	replaced := s.slurm != nil && s.agentUp // its slurmd was stopped
	switch {
	case to == move.ToSlurm && (s.rowel == nil || reason == inUse):
		return keep
	case to == move.ToSlurm && reason == Kept && !s.rowelBusy && !open && s.slurm.Moved():
		return resumeSlurm
	case to == move.ToSlurm:
	case s.rowel == nil && (s.slurmBusy || open && !replaced):
		return guard
	case to == move.ToRowel && open:
		return drainSlurm
	case !open && s.slurm.Moved() && !s.slurmBusy && (reason == inUse || reason == Kept && to == move.ToRowel):
		return resumeRowel
	}
	return ""
}

// HandOver takes each node one step in the run's direction, or in that of its exception.
func HandOver(ctx context.Context, run *move.Run) error {
	both, err := Read(ctx, run)
	if err != nil || !run.SharedNodes {
		return err
	}
	steps := map[step][]string{}
	for _, record := range both.Records {
		name := record.Name()
		node := cmp.Or(both.Registered[name], &core.Node{Down: true})
		s := sides{InSlurm(record), both.Drains[name], both.Busy[name] > 0, node.Jobs > 0, !node.Down}
		to, excepted := run.Exceptions[name]
		if !excepted {
			to = run.Direction
		}
		steps[s.next(to)] = append(steps[s.next(to)], name)
		switch faulty := s.rowel != nil && !ForSlurm(s.rowel.Reason); {
		case to == move.ToRowel && !faulty && node.Down && !node.Power.Asleep():
			run.Report(move.Item{Part: "handover", Subject: "node " + name, Left: true, Text: `it is down in Rowel: start its agent, or drain it in Slurm with a reason`})
		case to == move.ToSlurm && faulty && s.slurm != nil && s.slurm.Moved():
			run.Report(move.Item{Part: "handover", Subject: "node " + name, Left: true, Text: fmt.Sprintf("it is drained in Rowel for %q: resume it there, or set that reason in Slurm", s.rowel.Reason)})
		}
	}
	for _, s := range []step{guard, keep, drainSlurm, resumeRowel, resumeSlurm} {
		if len(steps[s]) == 0 {
			continue
		}
		if err := s.take(ctx, run, steps[s]); err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
		run.Report(move.Item{Part: part, Subject: "node " + core.FoldHosts(steps[s]), Text: string(s)})
		run.Unfinished("nodes are moving")
	}
	return nil
}

func (s step) take(ctx context.Context, run *move.Run, names []string) (err error) {
	switch {
	case run.DryRun:
	case s == drainSlurm:
		_, err = run.Slurm.Output(ctx, "scontrol", "update", "NodeName="+core.FoldHosts(names), "State=DRAIN", "Reason=rowel")
	case s == resumeSlurm:
		_, err = run.Slurm.Output(ctx, "scontrol", "update", "NodeName="+core.FoldHosts(names), "State=RESUME")
	case s == resumeRowel:
		_, err = run.Rowel.Resume(ctx, names)
	default:
		reason := map[step]string{guard: inUse, keep: Kept}[s]
		for i := 0; i < len(names) && err == nil; i++ {
			err = run.Rowel.ImportDrain(ctx, core.Outage{Node: names[i], Reason: reason, By: "slurm", Start: time.Now()})
		}
	}
	return err
}
