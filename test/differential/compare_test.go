package differential

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// difference is the first disagreement in the outcome of a step.
type difference struct {
	round, step  int
	played       step   // or its component that differs
	components   []step // all those of the step
	job, field   string
	slurm, rowel outcome
}

func (d difference) report(s *scenario) string {
	upTo := *s
	upTo.Rounds = [][]step{s.Rounds[d.round][:d.step+1]}
	text := fmt.Sprintf("%s of %s differs after:\n%v\n", d.field, d.job, &upTo)
	for i, o := range []outcome{d.slurm, d.rowel} {
		text += []string{"Slurm: ", "Rowel: "}[i] + o.Refusal + "\n"
		for _, name := range slices.Sorted(maps.Keys(o.Jobs)) {
			text += fmt.Sprintln(" ", name, o.Jobs[name])
		}
	}
	return text
}

type comparison struct {
	agreed      int // steps
	intended    []string
	unexplained []difference
}

// compare follows each round until the queues differ.
func compare(r *recording, rowel transcript) (c comparison) {
	for round, steps := range r.Scenario.Rounds {
		for i, s := range steps {
			d := difference{round: round, step: i, played: s, slurm: r.Slurm.Rounds[round][i], rowel: rowel.Rounds[round][i]}
			if d.job, d.field = firstDifference(s, d.slurm, d.rowel); d.field == "" && i == len(steps)-1 {
				d.job, d.field = finalDifference(steps, r.Slurm.Rounds[round], r.Slurm.Final, rowel.Final)
			}
			if d.field == "" {
				c.agreed++
				continue
			}
			d.components = s.components()
			for _, part := range d.components {
				if part.Job == d.job && d.field != "refusal" {
					d.played = part
				}
			}
			at := slices.IndexFunc(intended, func(e exception) bool { return e.applies(r.Scenario, &d) })
			if at < 0 {
				c.unexplained = append(c.unexplained, d)
				break
			}
			c.intended = append(c.intended, intended[at].name)
			if s.Verb != "probe" || !sameOthers(&d) {
				break
			}
			for _, part := range d.components { // the probe is gone, and the queues are equal again
				delete(r.Slurm.Final, part.Job)
				for _, later := range slices.Concat(r.Slurm.Rounds[round][i+1:], rowel.Rounds[round][i+1:]) {
					delete(later.Jobs, part.Job)
				}
			}
		}
	}
	return c
}

func sameOthers(d *difference) bool {
	for name, j := range d.slurm.Jobs {
		if leaderOf(name) != leaderOf(d.played.Job) && differingField(j, d.rowel.Jobs[name]) != "" {
			return false
		}
	}
	return true
}

// firstDifference looks at the step's own job first.
func firstDifference(s step, slurm, rowel outcome) (name, field string) {
	if (slurm.Refusal == "") != (rowel.Refusal == "") {
		return s.Job, "refusal"
	} else if !slices.Equal(slurm.Listed, rowel.Listed) {
		return "", fmt.Sprint("listed partitions ", slurm.Listed, rowel.Listed)
	}
	for _, name := range append([]string{s.Job}, slices.Sorted(maps.Keys(slurm.Jobs))...) {
		if field := differingField(slurm.Jobs[name], rowel.Jobs[name]); field != "" {
			return name, field
		}
	}
	for _, name := range slices.Sorted(maps.Keys(rowel.Jobs)) {
		if rowel.hasFalseReason(name, slurm.Jobs[name]) {
			return name, "reason"
		}
	}
	return "", ""
}

// hasFalseReason reports whether a pending job has no reason, or blames an idle cluster where Slurm names a limit. If
// several reasons are true, the systems may give different ones.
func (o outcome) hasFalseReason(name string, slurm job) bool {
	j := o.Jobs[name]
	busy := slices.ContainsFunc(slices.Collect(maps.Values(o.Jobs)), func(other job) bool { return other.State == "RUNNING" })
	return j.State == "PENDING" && !j.Requeued && (j.Reason == "None" || j.Reason == "Resources" && slurm.limited() && !busy)
}

// limited reports whether the job waits for a limit or a budget.
func (j job) limited() bool {
	return strings.HasPrefix(j.Reason, "QOS") || strings.HasPrefix(j.Reason, "Assoc") || strings.HasPrefix(j.Reason, "Max")
}

// finalDifference leaves out requeued jobs: Slurm does not record the end of one that it was keeping back.
func finalDifference(steps []step, outcomes []outcome, slurm, rowel map[string]string) (name, field string) {
	requeued := func(name string) bool {
		return slices.ContainsFunc(outcomes, func(o outcome) bool { return o.Jobs[name].Requeued })
	}
	for _, s := range componentsOf(steps) {
		if state, ended := slurm[s.Job]; ended && state != rowel[s.Job] && !requeued(s.Job) {
			return s.Job, fmt.Sprintf("final state (%s, %s)", state, rowel[s.Job])
		}
	}
	return "", ""
}

// differingField leaves out the pending reason and the choice of nodes.
func differingField(a, b job) string {
	// Of a list, Rowel leaves out the partitions that refuse the job. Cancelled, it shows the one that Slurm tried last.
	listed := a.Nodes == "" && (a.State == "CANCELLED" || strings.Contains(a.Partition, ","))
	switch {
	case a.State != b.State || a.Requeued != b.Requeued:
		return "state"
	case a.Partition != b.Partition && !listed || a.QOS != b.QOS || a.Account != b.Account:
		return "association"
	case a.State != "RUNNING":
		return ""
	case a.TimeLimit != b.TimeLimit && a.TimeLimit+b.TimeLimit != "365-00:00:00UNLIMITED": // Slurm's backfill writes a year
		return "time limit"
	}
	for _, name := range []string{"cpu", "gres/gpu", "mem", "billing"} {
		if a.amount(name) != b.amount(name) {
			return name
		}
	}
	return ""
}

// amount returns one of the job's TRES, with memory in MiB.
func (j job) amount(name string) (n float64) {
	for item := range strings.SplitSeq(j.TRES, ",") {
		if value, found := strings.CutPrefix(item, name+"="); found {
			if _, _ = fmt.Sscan(strings.TrimRight(value, "MG"), &n); strings.HasSuffix(value, "G") {
				n *= 1024
			}
		}
	}
	return n
}
