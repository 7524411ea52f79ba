package step

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// Hold is the grip of a caller on a job that runs nothing by itself. The job ends when it is
// let go, or some time after its caller is gone.
type Hold struct{ *holdState }

// holdState is behind a pointer so that Hold stays comparable.
type holdState struct {
	link    *steplink.Link            // to the first node
	links   map[string]*steplink.Link // to every node, by name
	refused chan string               // the first reason why a node has no host
	notices chan string

	firstNodeFails atomic.Bool // it shuts down, and ends the job by itself
}

// NewHold takes hold of a job by the hosts on its nodes, which that starts.
func NewHold(way Way, job *core.Job, name string) *Hold {
	h := &Hold{&holdState{
		links: map[string]*steplink.Link{}, refused: make(chan string, 1), notices: make(chan string, steplink.Window),
	}}
	links := steplink.NewGroup(len(job.Placements))
	for _, on := range job.Placements {
		l := links.New(way, &wire.StepMessage{Job: uint64(job.ID), Attempt: job.Attempt, Node: on.Node, Caller: name})
		l.Send(&wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{}}})
		h.links[on.Node] = l
	}
	h.link = h.links[job.Placements[0].Node]
	return h
}

// Ready waits until every node has answered, and returns an error if one cannot run tasks. Keep must be running.
// A faulty node answers only after the leader has decided on a requeue, whereas the other nodes may refuse before that.
func (h *Hold) Ready(ctx context.Context) error {
	for _, l := range h.links {
		if !l.AwaitFlushed(ctx) {
			return context.Cause(ctx)
		}
	}
	select {
	case why := <-h.refused:
		return core.Errorf(core.Unavailable, "%s", why)
	default:
		return nil
	}
}

// Keep tells the host that the caller lives, until ctx is done.
func (h *Hold) Keep(ctx context.Context) {
	for now := range chans.Values(ctx, time.Tick(steplink.Rest)) {
		for _, l := range h.links {
			l.Tend(now)
		}
	}
}

// Take handles a message that came over the way.
func (h *Hold) Take(m *wire.StepMessage) {
	l := h.links[m.GetNode()]
	switch {
	case l == nil:
	case m.GetUndelivered() != "":
		chans.Offer(h.refused, m.GetUndelivered())
		l.Close()
	default:
		body := l.Take(m)
		if notice := body.GetNotice(); notice != "" {
			chans.Offer(h.notices, notice)
		}
		if l == h.link && body.GetProgress().GetFailedNode() != "" {
			h.firstNodeFails.Store(true)
		}
	}
}

// Notices returns the messages of scontrol notify. Those that are not read in time are dropped.
func (h *Hold) Notices() <-chan string { return h.notices }

// End ends the job with an exit code. It reports whether the host has heard of it within the
// patience, or ends the job anyway; Keep must still run.
func (h *Hold) End(code int, patience time.Duration) bool {
	h.link.Send(&wire.StepBody{Kind: &wire.StepBody_EndHold{EndHold: &wire.EndHold{ExitCode: uint32(code)}}})
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return h.link.AwaitFlushed(ctx) || h.firstNodeFails.Load()
}
