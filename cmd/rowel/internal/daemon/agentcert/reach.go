package agentcert

import (
	"context"
	"crypto/tls"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

// An agent uses only the leader, so a controller that it cannot reach would go unnoticed until that one leads.
const (
	reachTimeout  = 5 * time.Second
	reachPoll     = 2 * time.Second  // for a new controller
	reachRecheck  = 30 * time.Second // after a failure
	reachInterval = 10 * time.Minute
)

// watchReach tries each controller that the cluster has named, and has Run report a new result.
func (k *Keeper) watchReach(ctx context.Context) {
	var tried []string
	for due := time.Now(); ctx.Err() == nil; sleep(ctx, reachPoll/2+rand.N(reachPoll), nil, nil) {
		members := k.known.Members()
		if slices.Equal(members, tried) && time.Now().Before(due) {
			continue
		}
		found := k.tryControllers(ctx, members)
		tried, due = members, time.Now().Add(reachInterval)
		if found != nil {
			due = time.Now().Add(reachRecheck)
		}
		before := k.reach.Swap(found)
		if !slices.Equal(before.GetUnreachable(), found.GetUnreachable()) || !slices.Equal(before.GetReached(), found.GetReached()) {
			select {
			case k.reachChanged <- struct{}{}:
			default:
			}
		}
	}
}

// tryControllers returns nil if it reaches all. Otherwise it also tries the configured addresses, which may be those of
// another network.
func (k *Keeper) tryControllers(ctx context.Context, members []string) *wire.ControllerReach {
	found := &wire.ControllerReach{}
	for _, address := range members {
		if k.controllerAt(ctx, address) == "" {
			found.Unreachable = append(found.Unreachable, address)
		}
	}
	if len(found.Unreachable) == 0 {
		return nil
	}
	for _, address := range overTLS(slices.Clone(k.config.Agent.Controllers)) {
		if slices.Contains(members, address) {
			continue
		}
		if name := k.controllerAt(ctx, address); name != "" {
			found.Reached = append(found.Reached, name)
		}
	}
	return found
}

// controllerAt returns the name of the controller that answers at an address, or "".
func (k *Keeper) controllerAt(ctx context.Context, address string) string {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	conn, err := new(client.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return ""
	}
	secure := tls.Client(conn, k.Credentials.Client())
	defer secure.Close()
	if secure.HandshakeContext(ctx) != nil {
		return ""
	}
	return pki.Describe(secure.ConnectionState().PeerCertificates[0]).Name
}
