package main

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Failed jobs are evidence against a node only if similar ones succeed on other nodes at the same time. Nothing is
// stored about jobs until one fails.

const (
	jobMemory      = 86_400_000 // for which a series and a streak are kept
	maxFailedNodes = 3          // a series that fails on more is itself at fault
	maxSeries      = 8          // of a streak
	enough         = 100        // failures or successes; further ones change nothing
	jobReserve     = 256 << 10  // bytes of the state that are left to repairs
)

// series is the state of similar jobs since the first of them failed, under "series/UID.HASH". A job's position is its
// array index or its ID.
type series struct {
	start       int64 // of the first job that failed
	first, last int64 // the lowest and highest positions that failed
	good        int64 // the lowest position above first that succeeded
	successes   int64
	array       int64    // 1 for an array
	nodes       []string // where they failed; none: they fail on healthy nodes too
}

func (s *series) fields() []*int64 {
	return []*int64{&s.start, &s.first, &s.last, &s.good, &s.successes, &s.array}
}

// seriesOf names the jobs that are similar to one: the elements of its array, or else its owner's batch jobs of the same
// name, directory and size. It returns "" if the name says nothing about the script.
func seriesOf(job *abi.JobInfo) (name string, position int64) {
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	user := number(uint64(job.UID)) + "."
	switch {
	case job.ArrayID != 0:
		return user + "a" + number(job.ArrayID), int64(job.ArrayIndex) + 1
	case job.Interactive || job.Name == "wrap" || job.Name == "sbatch":
		return "", 0
	}
	text := strings.Join([]string{job.Name, job.WorkDir, job.Partition, number(job.CPUs), number(job.GPUs), number(job.MemoryMiB)}, "\n")
	return user + strconv.FormatInt(hash(text), 36), int64(job.ID)
}

func (h *healer) series(name string) (s series) {
	s.nodes = h.read("series/"+name, s.fields()...)
	return s
}

// streak lists the jobs that have failed in a row on a node, under "streak/NODE".
type streak struct {
	start  int64    // of the first
	series []string // as NAME=FAILURES
}

func (h *healer) streak(node string) (s streak) {
	s.series = h.read("streak/"+node, &s.start)
	return s
}

func (h *healer) noteEnd(job *abi.JobInfo) {
	h.data.Delete(rerunKey(job.ID))
	if job.State == "COMPLETED" && job.ArrayID != 0 {
		h.acquitArray(job)
	}
	for _, node := range job.Nodes {
		if job.State == "COMPLETED" && len(job.Nodes) > 1 && h.data.Get("first/"+node) != nil {
			h.data.Delete("first/" + node)
			h.Wake(h.now) // for the warning
		}
		if h.data.Get("fault/"+node) != nil && h.load(node).cause == suspected { // it may be idle now
			h.Wake(h.now)
		}
	}
	switch {
	case settings.maxFailures == 0:
	case job.State == "COMPLETED":
		h.noteSuccess(job)
	case job.State == "FAILED" && len(job.Nodes) == 1 && job.HetLeader == 0 && h.data.Free() > jobReserve:
		h.noteFailure(job, job.Nodes[0])
	}
}

func (h *healer) noteSuccess(job *abi.JobInfo) {
	for _, node := range job.Nodes {
		h.data.Delete("streak/" + node)
		if h.data.Get("node/"+node) == nil {
			continue
		}
		if r := h.load(node); r.phase == keptOut && r.cause == forJobs && job.Start >= r.since {
			h.resume(node, &r, "job "+strconv.FormatUint(job.ID, 10)+" has succeeded on it")
			h.store(node, r)
		}
	}
	name, position := seriesOf(job)
	s := h.series(name)
	if len(s.nodes) == 0 || job.Start < s.start { // one that started earlier may have missed a shared outage
		return
	}
	if slices.ContainsFunc(job.Nodes, func(node string) bool { return slices.Contains(s.nodes, node) }) {
		s.nodes = nil
	}
	s.successes = min(s.successes+1, enough)
	if position > s.first {
		s.good = min(position, cmp.Or(s.good, position))
	}
	h.write("series/"+name, s.nodes, s.fields()...)
	for _, node := range s.nodes {
		h.judge(node)
	}
}

func (h *healer) noteFailure(job *abi.JobInfo, node string) {
	name, position := seriesOf(job)
	if name == "" {
		name = strconv.FormatUint(uint64(job.UID), 10) + "." // it counts only as a user
	} else if !h.extendSeries(name, position, job) {
		return
	}
	row := h.streak(node)
	if row.start == 0 {
		row.start = job.Start
		h.Wake(h.now + jobMemory)
	}
	failures := 0
	if at := slices.IndexFunc(row.series, func(s string) bool { return strings.HasPrefix(s, name+"=") }); at >= 0 {
		failures, _ = strconv.Atoi(row.series[at][len(name)+1:])
		row.series = slices.Delete(row.series, at, at+1)
	}
	row.series = append(row.series, name+"="+strconv.Itoa(min(failures+1, enough)))
	h.write("streak/"+node, row.series[max(0, len(row.series)-max(maxSeries, settings.minUsers)):], &row.start)
	h.judge(node)
}

// extendSeries adds a failure, and reports whether the series can still be evidence.
func (h *healer) extendSeries(name string, position int64, job *abi.JobInfo) bool {
	s := h.series(name)
	switch {
	case s.first == 0:
		s = series{start: job.Start, first: position, array: int64(min(job.ArrayID, 1)), nodes: job.Nodes}
	case len(s.nodes) == 0:
		return false
	case slices.Contains(s.nodes, job.Nodes[0]):
	case len(s.nodes) == maxFailedNodes:
		s.nodes = nil
	default:
		s.nodes = append(s.nodes, job.Nodes[0])
	}
	s.first, s.last = min(s.first, position), max(s.last, position)
	h.write("series/"+name, s.nodes, s.fields()...)
	return len(s.nodes) > 0
}

// judge keeps a node out if its streak has enough evidence. A success between two failures rules out a script that was
// corrected, and a range of bad inputs. One user's array with such a success suffices; other series must come from
// several users.
func (h *healer) judge(node string) {
	row := h.streak(node)
	users, witnesses, failures, proven := map[string]bool{}, map[string]bool{}, 0, false
	for _, entry := range row.series {
		name, text, _ := strings.Cut(entry, "=")
		user, _, _ := strings.Cut(name, ".")
		users[user] = true
		s := h.series(name)
		between, others := s.good != 0 && s.good < s.last, int64(len(s.nodes)-1)
		if others < 0 || s.successes <= 5*others || !between && (s.array == 0 || others > 0) {
			continue
		}
		count, _ := strconv.Atoi(text)
		witnesses[user], failures = true, failures+count
		proven = proven || between && s.array != 0 && count >= settings.maxFailures
	}
	if failures < settings.maxFailures || len(users) < settings.minUsers || len(witnesses) < settings.minUsers && !proven {
		return
	}
	h.data.Delete("streak/" + node)
	if r := h.load(node); r.phase == inService && len(h.Actions) < abi.MaxActions/2 {
		h.keepOut(node, &r, forJobs, strconv.Itoa(failures)+" jobs failed in a row, while similar jobs succeeded on other nodes")
		r.since = row.start
		h.store(node, r)
	}
}

// forgetJobs removes old series, streaks and suspicions, and the counts of version 0.1.0.
func (h *healer) forgetJobs() {
	for _, key := range h.data.Keys("failed/") {
		h.data.Delete(key)
	}
	for _, key := range slices.Concat(h.data.Keys("series/"), h.data.Keys("streak/"), h.data.Keys("first/")) {
		var start int64
		h.read(key, &start)
		if h.now-start >= jobMemory {
			h.data.Delete(key)
		} else {
			h.Wake(h.now + jobMemory)
		}
	}
}
