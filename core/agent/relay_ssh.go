package agent

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// A trace asks a job's nodes whether it opened a connection. It is a step message without a body, from a caller named
// tracePrefix and the connection. The node that has the connection answers; the others return it as undelivered.
const (
	tracePrefix    = "ssh from "
	traceTimeout   = 5 * time.Second
	maxTracedNodes = 256 // of one job
	maxTraces      = 256 // that an agent answers at once
)

// answerSSH answers the requests of a login that no shim can.
func (r *relay) answerSSH(request adopt.Request) (reply adopt.Reply) {
	switch request.Op {
	case adopt.OpList:
		return adopt.Reply{Node: r.node, Jobs: r.jobsOf(request), Partial: r.links == nil}
	case adopt.OpTrace:
		reply.Owns = r.trace(request)
	case adopt.OpAdopt:
		// This takes the path of a first step, which starts a host only while the job runs, and ends it with the job.
		// The host ignores the message, because it has no number.
		if r.local.running(request.Job.Attempt) == nil {
			r.sendFor(request, rand.Text(), r.node, &wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{}}})
		}
	}
	return reply
}

func (r *relay) jobsOf(request adopt.Request) (jobs []adopt.Job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range r.jobs {
		if request.IsOwner(j.job.Spec, j.news.GetAccount().GetAliases()) {
			jobs = append(jobs, adopt.JobOf(j.job, j.phase != wire.StepJobPhase_STEP_JOB_PHASE_RUNNING))
		}
	}
	return jobs
}

// sendFor sends a message to a node on behalf of the user who logs in.
func (r *relay) sendFor(request adopt.Request, caller, node string, body *wire.StepBody) {
	attempt := request.Job.Attempt
	r.send(&wire.StepTransit{Uid: request.UID, Message: &wire.StepMessage{
		Job: uint64(attempt.Job), Attempt: attempt.Number, Node: node, Caller: caller, Body: body,
	}})
}

// trace reports whether a job opened a connection on another node.
func (r *relay) trace(request adopt.Request) bool {
	name := endName{request.Job.Attempt, tracePrefix + request.Connection}
	answers := r.enter(name, request.UID)
	if answers == nil {
		return false
	}
	defer r.leave(name, answers)
	silent := r.nodesOf(request.Job)
	silent = silent[:min(len(silent), maxTracedNodes)]
	heard := func(node string) { silent = slices.DeleteFunc(silent, func(n string) bool { return n == node }) }
	heard(r.node)
	for late, resend := time.After(traceTimeout), time.After(0); len(silent) > 0; {
		select {
		case <-late:
			return false
		case <-resend:
			for _, node := range silent {
				r.sendFor(request, name.caller, node, nil)
			}
			resend = time.After(time.Second)
		case <-answers.down.Ready():
			for _, p := range answers.down.Take() {
				if p.Release(); p.Header.GetUndelivered() == "" {
					return true
				}
				heard(p.Header.GetNode())
			}
		}
	}
	return false
}

// nodesOf returns the nodes of a job, and those of its other components if they are known.
func (r *relay) nodesOf(job adopt.Job) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := r.jobs[job.Attempt]
	if j == nil || j.job.HetLeader() == 0 {
		return job.Nodes
	}
	first := j.destination(&wire.StepMessage{Manager: true}) // most connections come from the script
	others := slices.DeleteFunc(slices.SortedFunc(maps.Keys(j.peers), core.CompareHosts), func(n string) bool { return n == first })
	return append([]string{first}, others...)
}

// takeTrace reports whether a packet is a trace, and then answers it in the background.
func (r *relay) takeTrace(p *frame.Packet) bool {
	connection, isTrace := strings.CutPrefix(p.Header.GetCaller(), tracePrefix)
	if !isTrace || p.Header.GetToCaller() {
		return false
	}
	answer := refusalOf(p, "no such connection")
	if answer == nil {
		return true
	}
	select {
	case r.traces <- struct{}{}:
		go func() {
			defer func() { <-r.traces }()
			if r.local.opened(attemptOf(answer.Header), answer.UID, connection) {
				answer.Header.Undelivered = ""
			}
			r.route(answer, false)
		}()
	default: // the sender repeats it
	}
	return true
}

// opened reports whether a job's processes on this node opened a connection.
func (a *Agent) opened(attempt spool.Attempt, uid uint32, connection string) bool {
	j := a.registry.find(attempt)
	if j == nil {
		return false
	}
	j.mu.Lock()
	c := j.shim
	j.mu.Unlock()
	if c == nil {
		return false
	}
	trace := adopt.Request{Op: adopt.OpTrace, UID: uid, Job: adopt.Job{Attempt: attempt}, Connection: connection}
	reply, err := adopt.Call(context.Background(), a.spool, c.Name(), trace)
	return err == nil && reply.Owns
}
