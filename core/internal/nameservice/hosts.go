package nameservice

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// HostWait bounds the lookup of a host. resolv.conf waits 5 s for each of three servers, and tries twice.
	HostWait = 30 * time.Second
	// freshWait is how long a lookup may take before a host's last addresses are used instead.
	freshWait = 50 * time.Millisecond
	maxHosts  = 10_000
)

// hosts remembers the last addresses of each name. It is no cache: every call asks the name servers, so that a host that
// has moved is found at once.
type hosts struct {
	lookup func(ctx context.Context, name string) ([]string, error)

	mu     sync.Mutex
	byName map[string]*hostLookup // guarded by mu; the last one of each name
}

// hostLookup is shared by the callers that arrive while it runs.
type hostLookup struct {
	began time.Time
	last  []string // the addresses of the previous lookup
	done  chan struct{}

	// Guarded by the mu of hosts until done is closed, and constant from then on.
	ended     bool
	addresses []string
	err       error
}

var systemHosts = sync.OnceValue(func() *hosts { return &hosts{lookup: net.DefaultResolver.LookupHost} })

// Host returns the IP addresses of a name. The lookup outlives ctx, so that a caller with a short time limit gets past
// a dead name server at its next attempt. While the name servers are slow or fail, Host returns the last addresses.
// The caller must not change the result.
func Host(ctx context.Context, name string) ([]string, error) {
	return systemHosts().addresses(ctx, name)
}

func (h *hosts) addresses(ctx context.Context, name string) ([]string, error) {
	if _, err := netip.ParseAddr(name); err == nil || name == "" {
		return []string{name}, nil
	}
	running := h.begin(name)
	var tooSlow <-chan time.Time
	if running.last != nil {
		tooSlow = time.After(freshWait - time.Since(running.began))
	}
	select {
	case <-running.done:
		return running.addresses, running.err
	case <-tooSlow:
		return running.last, nil
	case <-ctx.Done():
		return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: ErrNoAnswer.Error(), Name: name, IsTimeout: true}
	}
}

// begin returns the running lookup of a name, or starts one.
func (h *hosts) begin(name string) *hostLookup {
	h.mu.Lock()
	defer h.mu.Unlock()
	previous := h.byName[name]
	if previous != nil && !previous.ended {
		return previous
	}
	next := &hostLookup{began: time.Now(), done: make(chan struct{})}
	if previous != nil {
		next.last = previous.addresses
	}
	if h.byName == nil || len(h.byName) >= maxHosts {
		h.byName = map[string]*hostLookup{}
	}
	h.byName[name] = next
	go h.run(name, next)
	return next
}

func (h *hosts) run(name string, running *hostLookup) {
	ctx, cancel := context.WithTimeout(context.Background(), HostWait)
	defer cancel()
	addresses, err := h.lookup(ctx, name)
	failed, _ := errors.AsType[*net.DNSError](err)
	isGone := failed != nil && failed.IsNotFound
	if err != nil && !isGone && running.last != nil {
		addresses, err = running.last, nil
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	running.addresses = addresses
	running.err = err
	running.ended = true
	close(running.done)
}
