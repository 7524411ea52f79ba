package main

import (
	"context"
	"sync"
	"time"

	"github.com/rowelhq/rowel/test/internal/bench"
)

const scrapeInterval = 5 * time.Second

// monitor samples the controllers, and aborts the run when the machine is short of memory or disk space.
type monitor struct {
	cluster *cluster

	mu      sync.Mutex
	samples []sample // guarded by mu
}

// sample is the state of all controllers at one time.
type sample struct {
	at time.Time
	of [controllers]bench.Usage

	peakRSS, peakDisk float64 // the highest bytes of any controller so far
}

func (m *monitor) run(ctx context.Context) {
	for sleep(ctx, time.Second) {
		if err := checkFree(m.cluster.Work, 0, 0); err != nil {
			m.cluster.abort(err)
		}
		m.sample()
	}
}

func (m *monitor) sample() sample {
	s := sample{at: time.Now()}
	for i, member := range m.cluster.members {
		if group := member.group.Load(); group != 0 {
			s.of[i] = bench.UsageOf(bench.Group(int(group)))
		}
		s.peakRSS, s.peakDisk = max(s.peakRSS, s.of[i].Resident), max(s.peakDisk, diskUsage(member.dir))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := len(m.samples); n > 0 {
		s.peakRSS, s.peakDisk = max(s.peakRSS, m.samples[n-1].peakRSS), max(s.peakDisk, m.samples[n-1].peakDisk)
	}
	m.samples = append(m.samples, s)
	return s
}

// meanMemory returns a controller's mean anonymous RSS in a period. Mapped files are left out: the history grows by
// design, and the kernel can drop its pages.
func (m *monitor) meanMemory(member int, from, to time.Time) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	var sum, count float64
	for _, s := range m.samples {
		if !s.at.Before(from) && !s.at.After(to) {
			sum, count = sum+s.of[member].Anonymous, count+1
		}
	}
	return sum / max(count, 1)
}

// watchSnapshots scrapes the metrics as Prometheus would, until ctx is done. It returns the size and the duration of
// the largest snapshot that it saw written.
func watchSnapshots(ctx context.Context, c *cluster) (bytes, seconds float64) {
	const count, sum = "rowel_raft_snapshot_seconds_count", "rowel_raft_snapshot_seconds_sum"
	var before [controllers]map[string]float64
	for more := true; more; {
		more = sleep(ctx, scrapeInterval)
		for i, member := range c.members {
			now := member.metrics()
			if written, size := now[count]-before[i][count], now["rowel_raft_snapshot_bytes"]; written > 0 && size >= bytes {
				bytes, seconds = size, (now[sum]-before[i][sum])/written
			}
			before[i] = now
		}
	}
	return bytes, seconds
}
