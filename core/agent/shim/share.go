package shim

import (
	"cmp"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// confinement is a job's share of the node and the cgroup that enforces it. The agent may change the share's CPUs.
type confinement struct {
	mu    sync.Mutex  // guards all below
	moved *wire.Share // nil: the share is that of the order
	group *cgroup.Group
}

// Move gives a running job other CPUs. Shims of older versions ignore it.
func (c *Client) Move(attempt spool.Attempt, share *wire.Share) error {
	return c.send(&wire.ShimRequest{Kind: &wire.ShimRequest_Move{Move: &wire.MoveJob{Job: attempt.Message(), Share: share}}})
}

func (j *job) share() *wire.Share {
	j.confinement.mu.Lock()
	defer j.confinement.mu.Unlock()
	return cmp.Or(j.confinement.moved, j.order.GetShare())
}

func (j *job) move(share *wire.Share) {
	c := &j.confinement
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.moved = share; c.group != nil && cpuList(share) != "" {
		if err := c.group.SetCPUs(cpuList(share)); err != nil {
			j.logger.Error("job not moved to its new CPUs", "job", j.attempt, "error", err)
		}
	}
}

// memoryLimitMiB returns the job's memory limit on this node, 0 if it has none.
func (j *job) memoryLimitMiB() uint64 {
	return cmp.Or(j.info.ShareOf(j.node).MemoryMiB, j.order.GetShare().GetDefaultMemoryMib())
}

func cpuList(share *wire.Share) string {
	if share.GetSimulated() {
		return ""
	}
	var cpus []string
	for _, cpu := range share.GetCpus() {
		cpus = append(cpus, number(uint64(cpu)))
	}
	return strings.Join(cpus, ",")
}
