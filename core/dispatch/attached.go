package dispatch

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// clientTimeout is how long an attached job outlives its client's connection. With the time to notice a crashed
	// machine, it makes the 70 s of docs/jobs.md.
	clientTimeout = 50 * time.Second

	clientCheckInterval = 2 * time.Second
	attendInterval      = 3 * time.Second  // between two messages to a client
	releaseInterval     = 10 * time.Second // between two orders to the host of an allocation
	cancelTimeout       = 10 * time.Second
	maxCancelled        = 250 // jobs in one command, for which an entry has room
)

// clients ends attached jobs whose client is gone. The timeout starts when this leader first sees a job, so it also
// covers a client that died before it made contact, or under an earlier leader.
type clients struct {
	term *leaderTerm

	// Only run uses these.
	absent          map[core.JobID]time.Duration // for every unfinished attached job; counted in ticks, so not in a stall
	index, restored uint64                       // of the last view

	mu      sync.Mutex
	calls   map[core.JobID]int         // of Attend, in progress; guarded by mu, like all below
	notices map[core.JobID]chan string // for those calls
	left    map[core.JobID]bool        // a call has ended since the last tick
}

func newClients(t *leaderTerm) *clients {
	return &clients{term: t, calls: map[core.JobID]int{}, left: map[core.JobID]bool{}, notices: map[core.JobID]chan string{}}
}

// Attend keeps an attached job until ctx is done or beat fails. It calls beat at once and then regularly, and
// with each message of Notify. It returns nil once the job has finished, or if it is not attached.
func (d *Dispatch) Attend(ctx context.Context, id core.JobID, beat func(notice string) error) error {
	t := d.current()
	if t == nil {
		return errNotLeading()
	}
	notices := t.clients.count(id, +1)
	defer t.clients.count(id, -1)
	ticker := time.NewTicker(attendInterval)
	defer ticker.Stop()
	for notice := ""; needsClient(t.view().Job(id)); {
		if err := beat(notice); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.done:
			return errNotLeading()
		case notice = <-notices:
		case <-ticker.C:
			notice = ""
		}
	}
	return nil
}

func needsClient(job *core.Job) bool {
	return job != nil && job.Spec.From().Attached && !job.State.Terminal()
}

// count notes the start or end of a call, and returns the job's notices.
func (c *clients) count(id core.JobID, change int) <-chan string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls[id] += change; c.calls[id] == 0 {
		delete(c.calls, id)
		delete(c.notices, id)
		c.left[id] = true
	} else if c.notices[id] == nil {
		c.notices[id] = make(chan string, maxNotices)
	}
	return c.notices[id]
}

func (c *clients) run(ctx context.Context) {
	for retry.Sleep(ctx, clientCheckInterval) {
		watchdog.Busy(ctx)
		view := c.term.view()
		c.findJobs(view)
		c.endJobs(ctx, c.abandoned(view))
		watchdog.Idle(ctx)
		if len(c.absent) == 0 {
			chans.Await(ctx, view.Changed())
		}
	}
}

func (c *clients) findJobs(view *state.View) {
	lists := []iter.Seq[*core.Job]{view.JobsModifiedSince(c.index)}
	if c.absent == nil || view.Index() < c.index || view.Restored() != c.restored {
		c.absent, lists = map[core.JobID]time.Duration{}, []iter.Seq[*core.Job]{view.Pending(), view.Allocated()}
	}
	c.index, c.restored = view.Index(), view.Restored()
	for _, list := range lists {
		for job := range list {
			if _, known := c.absent[job.ID]; !known && needsClient(job) {
				c.absent[job.ID] = 0
			}
		}
	}
}

// abandoned counts one tick, and returns the jobs whose client has timed out.
func (c *clients) abandoned(view *state.View) (jobs []*core.Job) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.absent {
		switch job := view.Job(id); {
		case !needsClient(job):
			delete(c.absent, id)
		case c.calls[id] > 0 || c.left[id]:
			c.absent[id] = 0
		default:
			if c.absent[id] += clientCheckInterval; c.absent[id] >= clientTimeout {
				jobs = append(jobs, job)
			}
		}
	}
	clear(c.left)
	return jobs
}

func (c *clients) endJobs(ctx context.Context, jobs []*core.Job) {
	byUser := map[string][]core.JobRef{}
	for _, job := range jobs {
		switch {
		case job.State == core.JobCompleting:
		case job.State == core.JobPending || !job.Interactive:
			byUser[job.Spec.User] = append(byUser[job.Spec.User], core.JobRef{ID: job.ID})
		case c.absent[job.ID]%releaseInterval == 0:
			c.release(job)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, cancelTimeout)
	defer cancel()
	for user, all := range byUser {
		for refs := range slices.Chunk(all, maxCancelled) {
			command := core.CancelJobs{JobSelection: core.JobSelection{Refs: refs}, By: user}
			if _, err := c.term.proposer.Propose(ctx, command); err != nil {
				c.term.logger.Warn("cannot cancel the jobs of disconnected clients, retrying", "error", err)
				return
			}
			for _, ref := range refs {
				c.term.logger.Info("job cancelled, its srun or salloc has disconnected", "job", ref.ID)
			}
		}
	}
}

// release has the host on the first node of a running allocation end it, unless the client has reached that host. The
// host then watches the client, which needs no controller any more.
func (c *clients) release(job *core.Job) {
	c.term.steps.offer(job.BatchHost(), transit(&wire.StepMessage{
		Job: uint64(job.ID), Attempt: job.Attempt, Node: job.BatchHost(),
		Undelivered: "the job's client has disconnected", Final: true,
	}, job.Spec.UID, nil))
}
