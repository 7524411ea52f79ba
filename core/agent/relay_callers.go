package agent

import (
	"maps"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
)

const (
	// grantLifetime is how long a caller's key is admitted without a link.
	grantLifetime = time.Minute

	// redialTime is how long callers have to reconnect to a restarted agent.
	redialTime = 10 * time.Second

	maxGrants      = 4096 // of one job
	maxCallerNames = 8192 // of one job

	callerDisconnected = "the caller has disconnected"
)

// outsideCallers are the processes of a job's owner that connect from outside the job's nodes.
type outsideCallers struct {
	grants  map[string]*grant       // by public key
	callers map[string]*frame.Queue // by name, the link that a caller used last; nil: it has exited
	redial  time.Time               // until then, an unknown caller may be reconnecting to this restarted agent
}

// grant admits one key.
type grant struct {
	link    *direct.Conn // nil: not connected
	expires time.Time    // unless it is connected
	probed  bool         // its caller reaches this node through others
}

func (g *grant) valid(now time.Time) bool {
	return g != nil && (g.link != nil || now.Before(g.expires))
}

func (o *outsideCallers) grant(key []byte, now time.Time) {
	if o.grants == nil {
		o.grants, o.callers = map[string]*grant{}, map[string]*frame.Queue{}
	}
	maps.DeleteFunc(o.grants, func(_ string, g *grant) bool { return !g.valid(now) })
	if o.grants[string(key)] == nil && len(o.grants) < maxGrants {
		o.grants[string(key)] = &grant{}
	}
	if g := o.grants[string(key)]; g != nil {
		g.expires = now.Add(grantLifetime)
	}
}

// prolong keeps a valid grant for a caller that needs no link now, so that it can dial without a controller if its
// path fails. It reports whether this is the first time.
func (o *outsideCallers) prolong(key []byte, now time.Time) (first bool) {
	g := o.grants[string(key)]
	if !g.valid(now) {
		return false
	}
	first = !g.probed
	g.probed, g.expires = true, now.Add(grantLifetime)
	return first
}

// usedKeys returns the keys that the next agent has to admit.
func (o *outsideCallers) usedKeys(now time.Time) (keys [][]byte) {
	for key, g := range o.grants {
		if g.link != nil || g.probed && g.valid(now) {
			keys = append(keys, []byte(key))
		}
	}
	return keys
}

// register sends a caller's messages to a link from now on.
func (o *outsideCallers) register(name string, link *frame.Queue) {
	if _, known := o.callers[name]; !known && len(o.callers) >= maxCallerNames {
		maps.DeleteFunc(o.callers, func(_ string, q *frame.Queue) bool { return q == nil || q == link })
	}
	if len(name) <= maxCallerName && len(o.callers) < maxCallerNames {
		o.callers[name] = link
	}
}

// unregister forgets the callers of a link. Unless they have exited, they may be reachable through the leader.
func (o *outsideCallers) unregister(link *frame.Queue, exited bool) {
	for name, queue := range o.callers {
		if queue == link && exited {
			o.callers[name] = nil
		} else if queue == link {
			delete(o.callers, name)
		}
	}
}

func (o *outsideCallers) hopToCaller(name string, leader *frame.Queue) hop {
	switch link, known := o.callers[name]; {
	case link != nil:
		return hop{queue: link}
	case known:
		return hop{refusal: callerDisconnected}
	case time.Now().Before(o.redial): // the leader would answer that the caller is gone
		return hop{}
	}
	return hop{queue: leader}
}

// serveCaller serves the link of a caller outside the job's nodes. It replaces an earlier link with the same key.
func (r *relay) serveCaller(j *linkedJob, g *grant, c *direct.Conn) {
	r.mu.Lock()
	if g.link != nil {
		g.link.Close()
	}
	g.link = c
	uid := j.job.Spec.UID
	r.mu.Unlock()
	r.links.store.changed(j.attempt)

	out := frame.NewQueue()
	exited := c.Run(j.ctx, out, func(p *frame.Packet) {
		r.mu.Lock()
		j.register(p.Header.GetCaller(), out)
		if p.Header.GetToCaller() {
			j.noteReturnPath(p.Header.GetCaller(), nil)
		}
		r.mu.Unlock()
		if p.Header.GetToCaller() { // it only registers the name
			p.Release()
			return
		}
		r.receive(j, uid, "", p)
	})

	r.mu.Lock()
	defer r.mu.Unlock()
	j.unregister(out, exited)
	if g.link != c {
		return
	}
	g.link, g.expires = nil, time.Now().Add(grantLifetime)
	if exited {
		g.expires = time.Time{}
		r.links.store.changed(j.attempt)
	}
}
