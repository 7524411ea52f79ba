package agent

import (
	"crypto/rand"
	"fmt"
	"sync"

	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// spareShims is how many idle shims are kept for the next jobs. Each takes a few MiB; starting one takes some 10 ms of
// CPU time.
const spareShims = 16

// maxHangingShims bounds the shims of one user's finished jobs that cannot exit.
const maxHangingShims = 64

// pool keeps shims that own no job.
type pool struct {
	command func() []string // what starts one
	spool   *spool.Spool

	mu     sync.Mutex     // guards all below
	spare  []*shim.Client // the last one in is the first out: its memory is warm
	closed bool

	retired map[uint32]int // by UID: those that have not exited yet
}

// retire abandons a shim that must get no other job.
func (p *pool) retire(c *shim.Client, uid uint32) {
	p.countRetired(uid, 1)
	exited := c.Abandon()
	go func() {
		<-exited
		p.countRetired(uid, -1)
	}()
}

func (p *pool) countRetired(uid uint32, change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	lazymap.Set(&p.retired, uid, p.retired[uid]+change)
	if p.retired[uid] == 0 {
		delete(p.retired, uid)
	}
}

func (p *pool) hangingFor(uid uint32) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.retired[uid]
}

// take returns a shim for a job.
func (p *pool) take() (*shim.Client, error) {
	p.mu.Lock()
	if last := len(p.spare) - 1; last >= 0 {
		c := p.spare[last]
		p.spare = p.spare[:last]
		p.mu.Unlock()
		return c, nil
	}
	p.mu.Unlock()
	return shim.Start(p.command(), p.spool, rand.Text())
}

// warm starts a shim for the first job.
func (p *pool) warm() error {
	c, err := shim.Start(p.command(), p.spool, rand.Text())
	if err != nil {
		return fmt.Errorf("cannot start jobs because no shim starts: %w", err)
	}
	p.put(c)
	return nil
}

// put takes back a shim whose job has finished.
func (p *pool) put(c *shim.Client) {
	p.mu.Lock()
	closed, full := p.closed, len(p.spare) >= spareShims
	if !closed && !full {
		p.spare = append(p.spare, c)
	}
	p.mu.Unlock()
	switch {
	case closed:
		c.Dismiss()
	case full:
		c.Abandon() // the job's report must not wait for the exit
	}
}

// close ends the spare shims, and those that are put back from now on.
func (p *pool) close() {
	p.mu.Lock()
	spare := p.spare
	p.spare, p.closed = nil, true
	p.mu.Unlock()
	for _, c := range spare {
		c.Dismiss()
	}
}
