package shim

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

// A job without a memory limit may use more than its share. When the node runs out, the kernel kills the process with the
// highest score: its thousandths of the memory, plus its oom_score_adj. Samples set that adjustment:
//
//   - Above the share it is 1000, so that the job scores higher than all that are within their memory.
//   - While the job starts, or grows in the upper half of its share, it can pass the share between two samples. It is then
//     1000 less the share. So it scores higher than a job with a request, which has at most the rest of the node, and above
//     1000 as soon as one process alone exceeds the share.
//   - While a job that yields its share is suspended, it is 1000 less the job's memory. So the job scores higher than its
//     preemptor, and lower than a job above its share.
//   - Otherwise it is that of other jobs.

const (
	highestOOMScore = 1000

	// fillRate is about the most bytes that one CPU can allocate in a second.
	fillRate = 2 << 30

	// shortestSample divides cgroupfs.SampleInterval, so that all samples of a node coincide.
	shortestSample = cgroupfs.SampleInterval / 32

	// lowerAfter is how long a job keeps a score that it no longer has the memory for.
	lowerAfter = cgroupfs.SampleInterval
)

// ownOOMScore is the least that a job gets.
var ownOOMScore = sync.OnceValue(func() int {
	text, _ := os.ReadFile("/proc/self/oom_score_adj") // without it, 0 is the usual value
	score, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return score
})

// memoryShareMiB returns the memory that a job without a limit can rely on. It returns false for other jobs.
func (j *job) memoryShareMiB() (uint64, bool) {
	spec, placement, node := j.info.Spec, j.info.PlacementOn(j.node), j.order.GetShare()
	switch {
	case node.GetNodeMemoryMib() == 0 || placement.MemoryMiB > 0:
		return 0, false
	case !spec.On().UncountedMemory:
		return placement.MemoryShareMiB, true
	case spec.RequestsMemory():
		return spec.PerNode(uint32(len(j.info.Placements))).MemoryMiB, true
	}
	return node.GetNodeMemoryMib() * uint64(placement.CPUs) / uint64(max(node.GetNodeCpus(), 1)), true
}

// growingOOMScore returns the oom_score_adj of a job that may be about to pass its share, or 0 if it has none.
func (j *job) growingOOMScore() int {
	share, has := j.memoryShareMiB()
	if !has {
		return 0
	}
	return j.oomScoreLess(share)
}

// oomScoreLess returns the highest adjustment, less the thousandths of the node that some memory is.
func (j *job) oomScoreLess(mib uint64) int {
	node := j.order.GetShare().GetNodeMemoryMib()
	return max(highestOOMScore-int((min(mib, node)*highestOOMScore+node-1)/node), ownOOMScore())
}

func (j *job) hasYieldedShare() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.suspended && j.info.PlacementOn(j.node).YieldsShare
}

// watchMemoryShare keeps the oom_score_adj of the job's processes in line with its memory, until over is closed.
func (j *job) watchMemoryShare(of members, over <-chan struct{}) {
	mib, has := j.memoryShareMiB()
	if !has || mib == 0 || !of.hasGroup() {
		return
	}
	growing := j.growingOOMScore()
	share, rate := mib<<20, uint64(max(j.info.ShareOf(j.node).CPUs, 1))*fillRate
	score, deserved, repeats := growing, time.Now(), 0
	var last uint64
	for interval := sampleInterval(share, rate); ; {
		now := time.Now()
		select {
		case <-over:
			return
		case now = <-time.After(now.Truncate(interval).Add(interval).Sub(now)):
		}
		held, due := of.group.Memory().Held, ownOOMScore()
		interval = sampleInterval(share-min(share, held), rate)
		switch {
		case held > share:
			due, interval = highestOOMScore, cgroupfs.SampleInterval
		case j.hasYieldedShare():
			due = j.oomScoreLess(held >> 20)
		case held > max(share/2, last+share/100):
			due = growing
		}
		last = held
		if due >= score || now.Sub(deserved) > lowerAfter {
			if due != score {
				repeats = 2 // the first may miss a process that is forked meanwhile
			}
			score, deserved = due, now
		}
		if repeats > 0 {
			setOOMScore(of.group.Processes(), score)
			repeats--
		}
	}
}

// sampleInterval returns a time in which a job can hardly allocate half the rest of its share, at a rate in bytes a second.
func sampleInterval(rest, rate uint64) time.Duration {
	interval := cgroupfs.SampleInterval
	for interval > shortestSample && interval.Seconds() > float64(rest)/float64(rate)/2 {
		interval /= 2
	}
	return interval
}

func setOOMScore(pids []int, score int) {
	text := []byte(strconv.Itoa(score))
	for _, pid := range pids {
		_ = os.WriteFile("/proc/"+strconv.Itoa(pid)+"/oom_score_adj", text, 0) // it may have exited
	}
}
