package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// The checks of a job's only node cannot tell its own fault from a shared outage. Before such a job is evicted, similar
// nodes are checked with it. Only a timer call shows them, so the job waits for that under "witness/JOB".

const witnesses = 2

func (h *healer) askForWitnesses(job *abi.JobInfo) {
	attempt := int64(job.Attempt)
	h.write("witness/"+strconv.FormatUint(job.ID, 10), []string{job.Nodes[0], job.Partition}, &attempt)
	h.Wake(h.now)
}

func (h *healer) checkWitnesses(all []abi.NodeInfo) {
	for _, key := range h.data.Keys("witness/") {
		if len(h.Actions) > abi.MaxActions/4 {
			h.Wake(h.now)
			return
		}
		var attempt int64
		name, partition, _ := strings.Cut(strings.Join(h.read(key, &attempt), " "), " ")
		job, _ := strconv.ParseUint(strings.TrimPrefix(key, "witness/"), 10, 64)
		h.data.Delete(key)
		at := slices.IndexFunc(all, func(n abi.NodeInfo) bool { return n.Name == name })
		if at < 0 || !slices.Contains(all[at].Jobs, job) {
			continue
		}
		h.Do(abi.Action{
			Kind: abi.ActionCheck, Job: job, Attempt: uint32(attempt), Seconds: settings.checkSeconds, Tag: withWitness,
			Nodes: withSimilarNodes(&all[at], partition, all),
		})
	}
}

func withSimilarNodes(to *abi.NodeInfo, partition string, all []abi.NodeInfo) []string {
	nodes := []string{to.Name}
	for i := 0; i < len(all) && len(nodes) <= witnesses; i++ {
		n := &all[i]
		isSimilar := n.Name != to.Name && (n.GPUs > 0) == (to.GPUs > 0) && slices.Contains(n.Partitions, partition)
		isInService := !n.Down && n.Power == "" && n.DrainedBy == "" && len(n.Unhealthy) == 0
		if isSimilar && isInService {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}
