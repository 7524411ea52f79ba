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
	of [controllers]usage
}

type usage struct {
	bench.Usage
	disk float64 // bytes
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
		u := &s.of[i]
		if group := member.group.Load(); group != 0 {
			u.Usage = bench.UsageOf(bench.Group(int(group)))
		}
		u.disk = diskUsage(member.dir)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.samples = append(m.samples, s)
	return s
}

// peak returns the highest values of any controller.
func (m *monitor) peak() (highest usage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.samples {
		for _, u := range s.of {
			highest.Resident, highest.disk = max(highest.Resident, u.Resident), max(highest.disk, u.disk)
		}
	}
	return highest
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
