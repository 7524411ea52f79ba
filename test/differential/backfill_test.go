package differential

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// backfilled reports whether Rowel started the job ahead of waiting ones, and delayed none of them.
func (d *difference) backfilled(s *scenario) bool {
	passed := false
	for name, waiting := range d.rowel.Jobs {
		if waiting.State != "PENDING" || waiting.Reason != "Resources" || !s.isAhead(d.rowel, name, d.job) {
			continue
		}
		if s.delays(d.rowel, d.job, name) {
			return false
		}
		passed = true
	}
	return passed
}

// isAhead reports whether job a comes before job b in the queue. No generated site has priority weights.
func (s *scenario) isAhead(o outcome, a, b string) bool {
	first, second := o.Jobs[a], o.Jobs[b]
	switch {
	case s.sets("preempt/qos") && first.QOS != second.QOS:
		return first.QOS == "fast"
	case s.sets("PriorityTier") && strings.Contains(first.Partition, "high") != strings.Contains(second.Partition, "high"):
		return strings.Contains(first.Partition, "high")
	}
	a, b = leaderOf(a), leaderOf(b)
	return len(a) < len(b) || len(a) == len(b) && a < b
}

// resources are CPUs, MiB of memory and GPUs on one node.
type resources [3]float64

// delays reports whether a job that has just started keeps a waiting one from starting when it otherwise would, if all
// jobs run to their time limits. Only jobs that name one node stay in the queue.
func (s *scenario) delays(o outcome, started, waiting string) bool {
	node, capacity, need := s.request(waiting, o.Jobs[waiting])
	if node == "" || node == s.Reservation {
		return false
	}
	ends := []time.Duration{0}
	for name, j := range o.Jobs {
		if name != started && j.State == "RUNNING" {
			ends = append(ends, j.limit())
		}
	}
	slices.Sort(ends)
	delayed := func(capacity resources) bool {
		for _, at := range ends {
			var others resources
			for name, j := range o.Jobs {
				if name != started && j.limit() > at {
					others = others.plus(o.held(name, node))
				}
			}
			if others.plus(need).within(capacity) {
				// With an equal limit, the job that started last ends seconds later.
				return at != forever && o.Jobs[started].limit() >= at && !others.plus(need).plus(o.held(started, node)).within(capacity)
			}
		}
		return false
	}
	// Which jobs may share CPUs is not modelled: the job must be delayed either way.
	return delayed(capacity) && (!s.shares() || delayed(capacity.plus(resources{capacity[0]})))
}

// request returns the node that a pending job names, its capacity, and what the job needs of it.
func (s *scenario) request(name string, j job) (node string, capacity, need resources) {
	steps := componentsOf(slices.Concat(s.Rounds...))
	words := steps[slices.IndexFunc(steps, func(s step) bool { return s.submits() && s.Job == name })].Words
	node = valueOf(words, "--nodelist=")
	at := slices.IndexFunc(s.Nodes, func(line string) bool { return strings.HasPrefix(line, "NodeName="+node+" ") })
	if at < 0 {
		return "", capacity, need
	}
	has := func(key string) float64 {
		n, _ := strconv.ParseFloat(valueOf(strings.Fields(s.Nodes[at]), key), 64)
		return n
	}
	capacity = resources{has("CoresPerSocket=") * has("ThreadsPerCore="), has("RealMemory="), has("Gres=gpu:")}
	need = resources{j.amount("cpu"), j.amount("mem"), j.amount("gres/gpu")}
	if slices.Contains(words, "--exclusive") || j.Partition == "high" && s.sets("EXCLUSIVE") ||
		slices.Contains(words, "--mem=0") && s.sets("MaxMemPerCPU") {
		need[0] = capacity[0]
	}
	if slices.Contains(s.Settings, "SelectTypeParameters=CR_Core") {
		capacity[1] = math.Inf(1)
	} else if need[1] == 0 { // all memory
		need[1] = capacity[1]
	}
	return node, capacity, need
}

// held returns what a job has of a node. For a job on several nodes, the GPUs are a lower bound.
func (o outcome) held(name, node string) resources {
	for _, share := range o.Shares[name] {
		if share.Node == node {
			return resources{share.CPUs, share.MemoryMiB, math.Floor(o.Jobs[name].amount("gres/gpu") / float64(len(o.Shares[name])))}
		}
	}
	return resources{}
}

func (r resources) plus(other resources) resources {
	return resources{r[0] + other[0], r[1] + other[1], r[2] + other[2]}
}

func (r resources) within(capacity resources) bool {
	return r[0] <= capacity[0] && r[1] <= capacity[1] && r[2] <= capacity[2]
}

const forever = time.Duration(math.MaxInt64)

func (j job) limit() time.Duration {
	if limit, _ := notation.ParseTimeLimit(j.TimeLimit); limit != core.Unlimited {
		return limit
	}
	return forever
}

// valueOf returns the rest of the first word that has the prefix.
func valueOf(words []string, prefix string) string {
	for _, word := range words {
		if value, found := strings.CutPrefix(word, prefix); found {
			return value
		}
	}
	return ""
}

// On n0, with 8 CPUs, 8000 MiB and 2 GPUs, j1 has 4 CPUs for an hour. j2 waits for it, and j3 has started.
func TestBackfillExceptionRequiresThatTheWaitingJobIsLeftEnough(t *testing.T) {
	type start struct {
		limit  string
		shares []share
		gpus   int
	}
	for name, c := range map[string]struct {
		waiting, option string // j2's TRES, and one of its options
		blocker         string // j1's time limit
		started         start
		want            bool
	}{
		"enough CPUs":          {"cpu=6,mem=1G", "", "1:00:00", start{"2:00:00", []share{{"n0", 2, 100}}, 0}, true},
		"too few CPUs":         {"cpu=6,mem=1G", "", "1:00:00", start{"2:00:00", []share{{"n0", 3, 100}}, 0}, false},
		"too little memory":    {"cpu=6,mem=7000M", "", "1:00:00", start{"2:00:00", []share{{"n0", 1, 1001}}, 0}, false},
		"all memory":           {"cpu=6", "--mem=0", "1:00:00", start{"2:00:00", []share{{"n0", 1, 1}}, 0}, false},
		"too few GPUs":         {"cpu=6,mem=1G,gres/gpu=2", "", "1:00:00", start{"2:00:00", []share{{"n0", 1, 100}}, 1}, false},
		"exclusive":            {"cpu=1,mem=1G", "--exclusive", "1:00:00", start{"2:00:00", []share{{"n0", 1, 100}}, 0}, false},
		"ends in time":         {"cpu=8,mem=1G", "", "1:00:00", start{"30:00", []share{{"n0", 4, 100}}, 0}, true},
		"ends seconds late":    {"cpu=8,mem=1G", "", "1:00:00", start{"1:00:00", []share{{"n0", 4, 100}}, 0}, false},
		"unlimited":            {"cpu=8,mem=1G", "", "1:00:00", start{"UNLIMITED", []share{{"n0", 4, 100}}, 0}, false},
		"behind an unlimited":  {"cpu=8,mem=1G", "", "UNLIMITED", start{"UNLIMITED", []share{{"n0", 4, 100}}, 0}, true},
		"another node":         {"cpu=8,mem=1G", "", "1:00:00", start{"2:00:00", []share{{"n1", 4, 100}}, 0}, true},
		"a small share on n0":  {"cpu=6,mem=1G", "", "1:00:00", start{"2:00:00", []share{{"n0", 2, 100}, {"n1", 4, 100}}, 0}, true},
		"a large share on n0":  {"cpu=6,mem=1G", "", "1:00:00", start{"2:00:00", []share{{"n0", 4, 100}, {"n1", 2, 100}}, 0}, false},
		"takes its place, now": {"cpu=4,mem=1G", "", "1:00:00", start{"30:00", []share{{"n0", 1, 100}}, 0}, false},
	} {
		s := &scenario{
			Nodes:  []string{"NodeName=n0 CoresPerSocket=4 ThreadsPerCore=2 RealMemory=8000 Gres=gpu:2"},
			Rounds: [][]step{{{Verb: "submit", Job: "j2", Words: []string{"--nodelist=n0", c.option}}}},
		}
		d := &difference{job: "j3", slurm: outcome{Jobs: map[string]job{"j3": {State: "PENDING", Reason: "Priority"}}}, rowel: outcome{
			Jobs: map[string]job{
				"j1": {State: "RUNNING", TimeLimit: c.blocker},
				"j2": {State: "PENDING", Reason: "Resources", TRES: c.waiting},
				"j3": {State: "RUNNING", TimeLimit: c.started.limit, TRES: fmt.Sprint("gres/gpu=", c.started.gpus)},
			},
			Shares: map[string][]share{"j1": {{"n0", 4, 100}}, "j3": c.started.shares},
		}}
		backfill := intended[slices.IndexFunc(intended, func(e exception) bool { return e.name == "backfill" })]
		if got := backfill.applies(s, d); got != c.want {
			t.Errorf("%s: the exception applies: %v, want %v", name, got, c.want)
		}
	}
}
