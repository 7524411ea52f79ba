package step

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// eagerNodes is the largest job whose nodes are all dialled at once. In a wider one, a step may use only a few.
	eagerNodes = direct.FanOut

	grantRenewal = 30 * time.Second       // age at which a grant is renewed before a dial; agents keep it for a minute
	grantRetry   = 2 * time.Second        // the same after a link has failed
	renewalWait  = 500 * time.Millisecond // then the dial goes ahead, since the controllers may be down

	jobCheckInterval = 10 * time.Second // of asking the leader whether the job runs, and which nodes it has lost
)

// GrantFunc asks the leader to admit a public key to a job's nodes, and returns their endpoints. Without a key it
// only asks about the job.
type GrantFunc func(ctx context.Context, key []byte) (*wire.OpenStepLinksResponse, error)

// DirectLinks connects a process outside a job's nodes to their agents. Any number of callers can share it.
type DirectLinks struct {
	job      *wire.RunningJob
	identity *direct.Identity
	grant    GrantFunc
	managed  bool
	first    string                   // the node of the step manager
	routes   map[string]*direct.Route // by node, for those with direct links
	stop     context.CancelFunc       // ends followJob

	mu        sync.Mutex
	peers     map[string]*wire.StepPeer // guarded by mu, like all below
	grantedAt time.Time
	renewing  chan struct{}         // closed when the renewal in progress ends; nil: there is none
	ways      map[string]*DirectWay // by caller
	lost      map[string]bool       // nodes whose links must not be used
	finished  bool                  // the attempt no longer runs
}

// OpenDirectLinks gets a grant for a new key and starts dialling. It returns the error of grant. The caller must call
// Close.
func OpenDirectLinks(ctx context.Context, job core.JobID, attempt uint32, grant GrantFunc) (*DirectLinks, error) {
	identity, err := direct.NewIdentity(direct.NewSeed())
	if err != nil {
		return nil, err
	}
	granted, err := grant(ctx, identity.Key())
	if err != nil {
		return nil, err
	}
	d := &DirectLinks{
		job: &wire.RunningJob{Job: uint64(job), Attempt: attempt}, identity: identity, grant: grant,
		managed: granted.GetManagedSteps(), routes: map[string]*direct.Route{},
		peers: map[string]*wire.StepPeer{}, grantedAt: time.Now(), ways: map[string]*DirectWay{},
	}
	for i, peer := range granted.GetPeers() {
		if i == 0 {
			d.first = peer.GetNode()
		}
		if d.peers[peer.GetNode()] = peer; peer.GetAddress() != "" {
			d.routes[peer.GetNode()] = d.newRoute(peer.GetNode())
		}
	}
	if len(d.routes) <= eagerNodes {
		for _, route := range d.routes {
			route.Connect()
		}
	}
	following, stop := context.WithCancel(context.WithoutCancel(ctx))
	d.stop = stop
	go d.followJob(following)
	return d, nil
}

// followJob moves traffic to the relay for lost nodes and after the job's end, so that the leader can refuse it. The
// link of a node that hangs or was revoked would stay open.
func (d *DirectLinks) followJob(ctx context.Context) {
	for finished := false; !finished && retry.Sleep(ctx, jobCheckInterval); {
		job, err := d.grant(ctx, nil)
		if finished = core.KindOf(err) == core.Conflict; err != nil && !finished {
			continue // steps go on without controllers
		}
		lost := map[string]bool{}
		for _, l := range job.GetLost() {
			lost[l.GetNode()] = true
		}
		d.mu.Lock()
		if d.finished = finished; !finished {
			d.lost = lost
		}
		d.mu.Unlock()
	}
}

// Managed reports whether the controller and the agents of all the job's nodes support managed steps.
func (d *DirectLinks) Managed() bool { return d.managed }

// Close closes all links.
func (d *DirectLinks) Close() {
	d.stop()
	for _, route := range d.routes {
		route.Close()
	}
}

func (d *DirectLinks) newRoute(node string) *direct.Route {
	maxAge := grantRenewal // only the route's dialler
	return direct.NewRoute(direct.RouteConfig{
		Dial: func(ctx context.Context, slow func()) (*direct.Conn, error) {
			peer := d.renewedPeer(ctx, node, maxAge)
			maxAge = grantRetry
			if peer.GetAddress() == "" {
				return nil, errors.New("the node has no direct links")
			}
			return direct.Dial(ctx, d.identity, peer, d.job, slow)
		},
		Receive: func(p *frame.Packet) { d.receive(node, p) },
		Relay: func(p *frame.Packet) {
			if w := d.way(p.Header.GetCaller()); w != nil && !p.Header.GetToCaller() && !p.Header.GetPath().GetProbe() {
				p.Header.Path = nil
				w.relay().Post(p.Header)
			}
		},
		Changed: func(err error) { d.changed(node, err) },
	})
}

// renewedPeer returns a node's endpoint, after trying to renew a grant that is older than maxAge.
func (d *DirectLinks) renewedPeer(ctx context.Context, node string, maxAge time.Duration) *wire.StepPeer {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.renewing == nil && time.Since(d.grantedAt) > maxAge {
		d.renewing = make(chan struct{})
		go d.renew(ctx)
	}
	if renewing := d.renewing; renewing != nil {
		d.mu.Unlock()
		select {
		case <-renewing:
		case <-time.After(renewalWait):
		}
		d.mu.Lock()
	}
	return d.peers[node]
}

func (d *DirectLinks) renew(ctx context.Context) {
	granted, _ := d.grant(ctx, d.identity.Key()) // after a failure the old grant may still be valid
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, peer := range granted.GetPeers() {
		if peer.GetAddress() != "" { // a new leader may not have heard from the node yet
			d.peers[peer.GetNode()] = peer
		}
	}
	close(d.renewing)
	d.renewing, d.grantedAt = nil, time.Now()
}

// changed keeps the callers that use a node reachable from it: over its new link, or else through the relay.
func (d *DirectLinks) changed(node string, err error) {
	d.mu.Lock()
	var users []*DirectWay
	for _, w := range d.ways {
		if w.used[node] {
			users = append(users, w)
		}
	}
	d.mu.Unlock()
	for _, w := range users {
		if err == nil {
			d.routes[node].Notify(&wire.StepMessage{Caller: w.name, ToCaller: true})
		} else {
			w.relay()
		}
	}
}

func (d *DirectLinks) way(name string) *DirectWay {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ways[name]
}

// receive takes a packet from a node's link. An agent speaks only for its own node, and for those below it in the
// caller's tree.
func (d *DirectLinks) receive(from string, p *frame.Packet) {
	m, err := p.Decode()
	if err != nil || !m.GetToCaller() {
		return
	}
	path := m.GetPath()
	m.Job, m.Attempt = d.job.GetJob(), d.job.GetAttempt()
	if len(path.GetVia()) == 0 {
		m.Node = from
	} else if path.GetVia()[0] != from || m.GetManager() {
		return
	}
	d.mu.Lock()
	w, lost := d.ways[m.GetCaller()], d.lost[from] || d.lost[m.GetNode()]
	d.mu.Unlock()
	isReport := path.GetProbe() || path.GetBroken()
	switch {
	case lost || w == nil && (isReport || m.GetUndelivered() != ""):
	case w == nil:
		d.routes[from].Notify(&wire.StepMessage{
			Node: m.GetNode(), Caller: m.GetCaller(), Manager: m.GetManager(), Path: path,
			Undelivered: "the caller has disconnected",
		})
	case path != nil && !w.tree.Allows(m.GetNode(), path.GetVia()):
	case isReport:
		w.tree.Report(m.GetNode(), path.GetVia(), path.GetBroken())
	default:
		w.take(m)
	}
}

// DirectWay is the way of one caller over DirectLinks.
type DirectWay struct {
	links *DirectLinks
	name  string
	relay func() Way
	tree  *direct.Tree
	used  map[string]bool // nodes whose links it uses; guarded by the mu of links

	taking sync.Mutex
	each   func(*wire.StepMessage) // called under taking
}

// NewWay adds a caller until ctx is done. each gets its messages, one at a time. openRelay is called at most once,
// when a node is unreachable. It must not block, and must pass the messages that the relay receives to its argument.
func (d *DirectLinks) NewWay(
	ctx context.Context, name string, each func(*wire.StepMessage), openRelay func(func(*wire.StepMessage)) Way,
) *DirectWay {
	w := &DirectWay{links: d, name: name, each: each, used: map[string]bool{}}
	w.relay = sync.OnceValue(func() Way { return openRelay(w.take) })
	w.tree = direct.NewTree(w.probe)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ways[name] = w
	context.AfterFunc(ctx, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.ways, name)
		w.tree.Close()
	})
	return w
}

// Post sends a message, which it takes ownership of. It blocks only for back pressure.
func (w *DirectWay) Post(m *wire.StepMessage) {
	node := m.GetNode()
	if m.GetManager() {
		node = w.links.first
	}
	w.links.mu.Lock()
	forwards := w.links.peers[node].GetForwards()
	w.links.mu.Unlock()
	var via []string
	if forwards {
		via = w.tree.Via(node, m.GetNumber())
	}
	if m.GetManager() { // it takes its place in the tree, which is the first
		via = nil
	}
	route := w.use(node, via)
	if route == nil {
		w.relay().Post(m)
		return
	}
	if len(via) > 0 {
		m.Path = &wire.StepPath{Via: via}
	}
	route.Send(frame.Of(m))
}

// use returns the route with which a path begins, or nil for the relay.
func (w *DirectWay) use(node string, via []string) *direct.Route {
	first := node
	if len(via) > 0 {
		first = via[0]
	}
	d := w.links
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.routes[first] == nil || d.finished || d.lost[node] || d.lost[first] {
		return nil
	}
	w.used[first] = true
	return d.routes[first]
}

func (w *DirectWay) probe(node string, via []string) {
	if route := w.use(node, via); route != nil {
		path := &wire.StepPath{Via: via, Probe: true, CallerKey: w.links.identity.Key()}
		route.Notify(&wire.StepMessage{Node: node, Caller: w.name, Path: path})
	}
}

func (w *DirectWay) take(m *wire.StepMessage) {
	w.taking.Lock()
	defer w.taking.Unlock()
	w.each(m)
}
