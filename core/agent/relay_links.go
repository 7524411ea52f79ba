package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// useLinks switches direct links on and restores the jobs of the previous agent.
func (r *relay) useLinks(links *linkEndpoint, stored []*wire.StepJob) {
	r.links = links
	for _, job := range stored {
		r.updateJob(job)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range r.jobs {
		if len(j.grants) > 0 {
			j.redial = time.Now().Add(redialTime)
		}
	}
}

// serveLinks accepts direct links and keeps their jobs in the spool until ctx is done. It then closes all links.
func (r *relay) serveLinks(ctx context.Context) {
	if r.links == nil {
		return
	}
	var tasks sync.WaitGroup
	tasks.Go(func() { direct.Serve(ctx, r.links.listener, r.links.identity, r.admit, r.logger) })
	r.links.store.run(ctx, r.storedJob)
	r.mu.Lock()
	for _, j := range r.jobs {
		j.close()
	}
	r.mu.Unlock()
	tasks.Wait()
}

// admit admits the agents of a job's nodes, and the keys that the leader has granted to its owner.
func (r *relay) admit(ctx context.Context, job *wire.RunningJob, key []byte) (serve func(*direct.Conn)) {
	for asked := false; ; {
		r.mu.Lock()
		serve, changed := r.admitNow(r.jobs[spool.ToAttempt(job)], key), r.jobsChanged
		asked = asked || serve == nil && r.lookUp(r.jobs[spool.ToAttempt(job)], &wire.StepPeer{Key: key})
		r.mu.Unlock()
		if serve != nil {
			return serve
		}
		if !chans.Await(ctx, changed) {
			return nil
		}
	}
}

// admitNow requires mu. It admits a finished job's peers while it lingers, and they get only refusals.
func (r *relay) admitNow(j *linkedJob, key []byte) func(*direct.Conn) {
	if j == nil {
		return nil
	}
	if g := j.grants[string(key)]; g.valid(time.Now()) {
		return func(c *direct.Conn) { r.serveCaller(j, g, c) }
	}
	if peer := j.peerWithKey(key); peer != nil && peer.GetNode() != r.node {
		return r.routeTo(j, peer.GetNode()).Serve
	}
	return nil
}

// routeTo returns the route to another node of a job. It requires mu.
func (r *relay) routeTo(j *linkedJob, node string) *direct.Route {
	if route := j.routes[node]; route != nil {
		return route
	}
	uid := j.job.Spec.UID
	route := direct.NewRoute(direct.RouteConfig{
		Dial: func(ctx context.Context, slow func()) (*direct.Conn, error) {
			peer := r.endpoint(ctx, j, node)
			if peer == nil {
				return nil, errors.New("timed out: the job's first node did not send its address")
			}
			return direct.Dial(ctx, r.links.identity, peer, j.attempt.Message(), slow)
		},
		Receive: func(p *frame.Packet) { r.receive(j, uid, node, p) },
		Relay:   r.detour,
		Changed: func(err error) { r.noteReachability(j, node, err) },
	})
	if j.routes[node] = route; j.ctx.Err() != nil {
		route.Close()
	}
	return route
}

// receive takes a packet from a link: of another node, or with an empty from of an outside caller. The link, not the
// packet, determines the job, the user and the sender. Only a packet with a path names another sender or goes on to
// a third node, and both are nodes of the same job.
func (r *relay) receive(j *linkedJob, uid uint32, from string, p *frame.Packet) {
	m := p.Header
	m.Job, m.Attempt, p.UID = uint64(j.attempt.Job), j.attempt.Number, uid
	switch {
	case m.GetLookup() != nil:
		p.Release()
		r.takeLookup(j, from, m)
		return
	case m.GetPath() != nil:
	case m.GetToCaller():
		m.Node = from
	default:
		m.CallerNode = from
	}
	r.mu.Lock()
	here, finished, refusal := j.destination(m) == r.node, j.finished(), j.refusal(p)
	valid := m.GetPath() == nil && here || m.GetPath() != nil && j.validPath(m, from, r.node)
	r.mu.Unlock()
	switch {
	case !valid:
		p.Release()
	case !here:
		r.route(p, true)
	case !r.takePath(j, p):
	case finished && !m.GetToCaller() && m.GetUndelivered() == "":
		r.refuse(p, refusal)
	default:
		r.deliver(p, nil, true)
	}
}

// noteReachability logs when step traffic to a node falls back to the leader, and when it returns.
func (r *relay) noteReachability(j *linkedJob, node string, err error) {
	r.mu.Lock()
	if err != nil {
		delete(j.found, node) // it may be outdated
	}
	was := r.unreachable[node]
	if r.unreachable[node] = true; err == nil {
		delete(r.unreachable, node)
	}
	r.mu.Unlock()
	switch {
	case err != nil && !was:
		r.logger.Warn("no direct link to the node, its step traffic uses the relay", "node", node, "error", err)
	case err == nil && was:
		r.logger.Info("direct link to the node restored", "node", node)
	}
}
