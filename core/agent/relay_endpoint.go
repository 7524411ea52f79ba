package agent

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/wire"
)

// lookupTimeout bounds the name lookups for the default listen address.
const lookupTimeout = 12 * time.Second

// linkEndpoint is this agent's side of direct links.
type linkEndpoint struct {
	identity *direct.Identity
	listener net.Listener
	address  string // as announced to the leader
	store    *linkStore
}

// openLinks opens the listener for direct links, if they are enabled, with the previous agent's key and port.
func (a *Agent) openLinks(ctx context.Context) error {
	stored, err := a.spool.StepJobs(a.boot)
	if err != nil {
		return err
	}
	settings := a.cfg.DirectLinks
	if !settings.Enabled {
		for _, job := range stored { // their end will not be announced
			_ = a.spool.DropStepJob(spool.ToAttempt(&wire.RunningJob{Job: job.GetJob(), Attempt: job.GetAttempt()}))
		}
		return nil
	}
	seed := a.spool.LinkKey()
	identity, err := direct.NewIdentity(seed)
	if err != nil {
		seed = direct.NewSeed()
		if identity, err = direct.NewIdentity(seed); err != nil {
			return err
		}
	}
	source := sourceAddress(ctx, a.cfg.Controllers)
	listener, err := listenForLinks(cmp.Or(settings.Listen, net.JoinHostPort(ipText(source), "0")), a.spool.LinkPort())
	if err != nil {
		return fmt.Errorf("listen for direct links: %w; correct agent.listen, or set agent.direct_links = false", err)
	}
	bound := listener.Addr().(*net.TCPAddr)
	if err := a.spool.SetLinkEndpoint(seed, bound.Port); err != nil {
		a.logger.Warn("key and port of direct links not stored", "error", err)
	}
	store := &linkStore{spool: a.spool, boot: a.boot, logger: a.logger, wake: make(chan struct{}, 1)}
	address := cmp.Or(settings.Advertise, advertised(bound, source))
	a.relay.useLinks(&linkEndpoint{identity: identity, listener: listener, address: address, store: store}, stored)
	a.logger.Info("listening for direct links", "addr", bound.String())
	return nil
}

func ipText(ip net.IP) string {
	if ip == nil {
		return ""
	}
	return ip.String()
}

// sourceAddress returns the address from which this node reaches its controllers: loopback if all are local, and nil
// if it is unknown. It sends no packet to them.
func sourceAddress(ctx context.Context, controllers []string) net.IP {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	source := net.IPv4(127, 0, 0, 1)
	for _, controller := range controllers {
		if strings.HasPrefix(controller, "unix:") {
			continue
		}
		conn, err := new(nameservice.Dialer).DialContext(ctx, "udp", strings.TrimPrefix(controller, "http://"))
		if err != nil {
			source = nil
			continue
		}
		ip := conn.LocalAddr().(*net.UDPAddr).IP
		_ = conn.Close()
		if ip.IsLinkLocalUnicast() { // it needs a zone, which means nothing to other nodes
			source = nil
		} else if !ip.IsLoopback() {
			return ip
		}
	}
	return source
}

// listenForLinks prefers the last port if the address leaves the choice.
func listenForLinks(address string, lastPort int) (net.Listener, error) {
	if host, port, _ := net.SplitHostPort(address); port == "0" && lastPort != 0 {
		if listener, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(lastPort))); err == nil {
			return listener, nil
		}
	}
	return net.Listen("tcp", address)
}

// advertised returns the address of a listener for others. Without a host, the leader fills in the node's address.
func advertised(bound *net.TCPAddr, source net.IP) string {
	if !bound.IP.IsUnspecified() {
		return bound.String()
	}
	host := ipText(source)
	if source.IsLoopback() { // the leader does not see a useful address either
		host, _ = os.Hostname()
	}
	return net.JoinHostPort(host, strconv.Itoa(bound.Port))
}

// linkStore writes the relay's jobs to the spool in the background.
type linkStore struct {
	spool  *spool.Spool
	boot   string
	logger hclog.Logger
	wake   chan struct{}

	mu    sync.Mutex
	dirty map[spool.Attempt]bool // guarded by mu
}

// changed schedules a write. It does not block.
func (s *linkStore) changed(attempt spool.Attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lazymap.Set(&s.dirty, attempt, true)
	raise(s.wake)
}

// run writes changed jobs until ctx is done. current returns nil for a job that is to be removed.
func (s *linkStore) run(ctx context.Context, current func(spool.Attempt) *wire.StepJob) {
	for ctx.Err() == nil {
		chans.Await(ctx, s.wake)
		s.mu.Lock()
		dirty := s.dirty
		s.dirty = nil
		s.mu.Unlock()
		for attempt := range dirty {
			var err error
			if job := current(attempt); job != nil {
				err = s.spool.SetStepJob(s.boot, job)
			} else {
				err = s.spool.DropStepJob(attempt)
			}
			if err != nil {
				s.logger.Warn("job's peers not stored, a restarted agent needs the leader", "job", attempt.Job, "error", err)
			}
		}
	}
}
