package shim

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

// A job that requests no memory has no limit, and may use more than its share. When the node runs out, the kernel kills the
// process with the highest score: its thousandths of the memory, plus its oom_score_adj. Samples set that adjustment:
//
//   - Above the share it is 1000, so that the job scores higher than all that are within their memory.
//   - Near the share it is 1000 less the share, because a job can pass that between two samples. It then scores higher
//     than a job with a request, which has at most the rest of the node. It scores above 1000 as soon as one process
//     alone exceeds the share. A job starts with this value.
//   - Below half the share it is that of other jobs, since a kill there would free little.

const (
	highestOOMScore = 1000

	// fillRate is about the most bytes that one CPU can allocate in a second.
	fillRate = 2 << 30

	// shortestSample divides cgroupfs.SampleInterval, so that all samples of a node coincide.
	shortestSample = cgroupfs.SampleInterval / 32

	// lowerAfter is how long a job keeps a score that it no longer has the memory for.
	lowerAfter = 2 * cgroupfs.SampleInterval
)

// ownOOMScore is the least that a job gets.
var ownOOMScore = sync.OnceValue(func() int {
	text, _ := os.ReadFile("/proc/self/oom_score_adj") // without it, 0 is the usual value
	score, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return score
})

// oomScore returns the oom_score_adj of a job that is near its share, or 0 if the job has a request or its memory is
// not counted.
func (j *job) oomScore() int {
	node := j.order.GetShare().GetNodeMemoryMib()
	if node == 0 || !j.info.Spec.LacksMemory() {
		return 0
	}
	share := min(j.info.PlacementOn(j.node).MemoryShareMiB, node)
	return max(highestOOMScore-int((share*highestOOMScore+node-1)/node), ownOOMScore())
}

// watchMemoryShare keeps the oom_score_adj of the job's processes in line with its memory, until over is closed. A suspended
// job has released its share.
func (j *job) watchMemoryShare(of members, over <-chan struct{}) {
	near := j.oomScore()
	if near == 0 || near == highestOOMScore || !of.hasGroup() {
		return
	}
	placement := j.info.PlacementOn(j.node)
	share, rate := placement.MemoryShareMiB<<20, uint64(max(placement.CPUs, 1))*fillRate
	score, deserved, repeats := near, time.Now(), 0
	for interval := sampleInterval(share, rate); ; {
		now := time.Now()
		select {
		case <-over:
			return
		case now = <-time.After(now.Truncate(interval).Add(interval).Sub(now)):
		}
		var due int
		switch held := of.group.Memory().Held; {
		case held > share || j.isSuspended():
			due, interval = highestOOMScore, cgroupfs.SampleInterval
		case held > share/2:
			due, interval = near, sampleInterval(share-held, rate)
		default:
			due, interval = ownOOMScore(), sampleInterval(share-held, rate)
		}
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

func (j *job) isSuspended() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.suspended
}
