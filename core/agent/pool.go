package agent

import (
	"crypto/rand"
	"fmt"
	"sync"

	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
)

// spareShims is how many idle shims are kept for the next jobs. Each takes a few MiB; starting one takes some 10 ms of
// CPU time.
const spareShims = 16

// pool keeps shims that own no job.
type pool struct {
	command func() []string // what starts one
	spool   *spool.Spool

	mu     sync.Mutex     // guards all below
	spare  []*shim.Client // the last one in is the first out: its memory is warm
	closed bool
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
	full := p.closed || len(p.spare) >= spareShims
	if !full {
		p.spare = append(p.spare, c)
	}
	p.mu.Unlock()
	if full {
		c.Dismiss()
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
