package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// A fault that no check sees still shows in wide jobs: their tasks keep failing first on one node. That is no proof, so
// such a node is tested, and the jobs keep their results.

const (
	leastFirstFailures = 3
	idlePoll           = 60_000
)

// suspicion counts the wide jobs that have failed first on a node since one succeeded there, under "first/NODE".
type suspicion struct {
	since, jobs int64
	users       []string
}

func (h *healer) suspicion(node string) (s suspicion) {
	s.users = h.read("first/"+node, &s.since, &s.jobs)
	return s
}

func (s suspicion) isStrong() bool {
	return len(s.users) >= settings.minUsers && s.jobs >= leastFirstFailures
}

func (h *healer) noteFirstFailure(job *abi.JobInfo) {
	first := job.FirstFailure
	// The tasks of a job's first node start first, so they also meet its own bugs first.
	if first == nil || len(job.Nodes) < 2 || first.Node == job.Nodes[0] || h.data.Free() < jobReserve {
		return
	}
	s, user := h.suspicion(first.Node), strconv.FormatUint(uint64(job.UID), 10)
	if s.jobs++; s.since == 0 {
		s.since = h.now
		h.Wake(h.now + jobMemory)
	}
	if !slices.Contains(s.users, user) && len(s.users) < settings.minUsers {
		s.users = append(s.users, user)
	}
	h.write("first/"+first.Node, s.users, &s.since, &s.jobs)
	if !s.isStrong() {
		return
	}
	h.Wake(h.now)
	if r := h.load(first.Node); r.phase == inService && settings.test != "" {
		h.data.Delete("first/" + first.Node)
		r.enter(checking, h.now)
		r.failed, r.cause = 1, suspected
		h.onNode(abi.ActionDrain, first.Node, "being tested: "+strconv.FormatInt(s.jobs, 10)+" jobs of several users have failed here first")
		h.store(first.Node, r)
	}
}

// untested returns the nodes that would be tested if there were a test.
func (h *healer) untested() (nodes []string) {
	for _, key := range h.data.Keys("first/") {
		if node := strings.TrimPrefix(key, "first/"); h.suspicion(node).isStrong() {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
