package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// chaosEdit is an edit that adds one to a number that no other edit changes.
type chaosEdit struct {
	name         string
	period       // from the request to its outcome
	acknowledged bool
	count        func(*core.ClusterSpec) int
}

type chaosEdits struct {
	reservations int // that loseReply has used; only the test's goroutine

	mu   sync.Mutex
	list []chaosEdit // guarded by mu
}

func (e *chaosEdits) add(edit chaosEdit, err error) {
	edit.until, edit.acknowledged = time.Now(), err == nil
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = append(e.list, edit)
}

// keepEditing edits the specification through all controllers, with the client's own retries.
func (c *chaos) keepEditing(ctx context.Context, random *rand.Rand) {
	for n := 0; waitFor(ctx, time.Duration(random.IntN(2000))*time.Millisecond); n++ {
		name := fmt.Sprint("qos-", n)
		find := func(spec *core.ClusterSpec) int {
			return slices.IndexFunc(spec.QOS, func(q core.QOS) bool { return q.Name == name })
		}
		edit := chaosEdit{name: name, period: period{from: time.Now()}, count: func(spec *core.ClusterSpec) int {
			if at := find(spec); at >= 0 {
				return int(spec.QOS[at].Priority)
			}
			return 0
		}}
		ask, cancel := context.WithTimeout(ctx, 10*time.Second)
		_, err := c.client.EditSpec(ask, client.SpecFilter{}, func(spec *core.ClusterSpec) error {
			if find(spec) < 0 {
				spec.QOS = append(spec.QOS, core.QOS{Name: name})
			}
			spec.QOS[find(spec)].Priority++
			return nil
		})
		cancel()
		c.edits.add(edit, err)
	}
}

func reservationName(n int) string { return fmt.Sprint("reservation-", n) }

// addReservations adds one of an hour for each round, on no real node, and beyond every step of a clock.
func (c *chaos) addReservations() {
	_, err := c.client.EditSpec(c.t.Context(), client.SpecFilter{}, func(spec *core.ClusterSpec) error {
		for n := range chaosRounds {
			start := time.Now().UTC().AddDate(5, 0, n).Truncate(time.Hour)
			spec.Reservations = append(spec.Reservations, core.Reservation{
				Name: reservationName(n), Start: start, End: start.Add(time.Hour), Nodes: "absent", Users: []string{"root"},
			})
		}
		return nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// loseReply extends a reservation with the command under test, and loses the reply. The command must retry.
func (c *chaos) loseReply(f chaosFault) func() {
	const retryTimeout = 15 * time.Second
	name := reservationName(c.edits.reservations)
	c.edits.reservations++
	edit := chaosEdit{name: name, period: period{from: time.Now()}, count: func(spec *core.ClusterSpec) int {
		r := spec.Reservations[slices.IndexFunc(spec.Reservations, func(r core.Reservation) bool { return r.Name == name })]
		return int((r.End.Sub(r.Start) - time.Hour) / time.Minute)
	}}
	socket := filepath.Join(c.dir, name+".sock")
	lost, stop := c.serveLossyProxy(socket, f.host)
	c.operator.Go(func() {
		defer stop()
		cmd := exec.CommandContext(c.t.Context(), rowel, "scontrol", "update", "ReservationName="+name, "Duration+=1")
		cmd.Env = []string{"ROWEL_ADDR=unix:" + socket}
		output, err := cmd.CombinedOutput()
		c.edits.add(edit, err)
		c.logf("extend %s: reply lost %v, error %v", name, lost.Load(), err)
		if err == nil && !lost.Load() {
			c.t.Error("the proxy lost no reply")
		}
		if err != nil && lost.Load() && time.Since(edit.from) < retryTimeout-time.Second {
			c.t.Errorf("scontrol gave up after a lost reply: %v: %s", err, bytes.TrimSpace(output))
		}
	})
	return func() {}
}

// serveLossyProxy passes requests on to a controller's socket. It closes the connection in the place of the reply to the
// first edit that succeeds.
func (c *chaos) serveLossyProxy(socket string, controller int) (lost *atomic.Bool, stop func()) {
	listener, err := net.Listen("unix", socket)
	if err != nil {
		c.t.Fatal(err)
	}
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	transport := &http.Transport{Protocols: &protocols, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", strings.TrimPrefix(c.replicas[controller].api, "unix:"))
	}}
	type connKey struct{}
	hangUp := func(r *http.Request) { _ = r.Context().Value(connKey{}).(net.Conn).Close() }
	lost = new(atomic.Bool)
	server := &http.Server{
		Protocols: &protocols,
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, conn)
		},
		Handler: &httputil.ReverseProxy{
			Transport:    transport,
			Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "controller" },
			ErrorHandler: func(_ http.ResponseWriter, r *http.Request, _ error) { hangUp(r) },
			ModifyResponse: func(r *http.Response) error {
				if r.Request.URL.Path == wireconnect.SpecEditServiceEditProcedure && r.StatusCode == http.StatusOK && !lost.Swap(true) {
					hangUp(r.Request)
				}
				return nil
			},
		},
	}
	go func() { _ = server.Serve(listener) }() // until stop
	return lost, func() { _ = server.Close(); transport.CloseIdleConnections() }
}

// checkEdits checks that no edit was applied twice, and that each acknowledged one was applied, unless a restore undid it.
func (c *chaos) checkEdits() {
	spec, _, err := c.client.Spec(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	acknowledged := 0
	for _, edit := range c.edits.list {
		if edit.acknowledged {
			acknowledged++
		}
		if n := edit.count(spec); n > 1 || n < 1 && edit.acknowledged && !c.rollbacks.touch(edit.period) {
			c.t.Errorf("the edit of %s from %s was applied %d times", edit.name, edit.from.Format(time.StampMilli), n)
		}
	}
	if acknowledged == 0 {
		c.t.Error("no edit was acknowledged")
	}
	c.logf("%d of %d edits were acknowledged", acknowledged, len(c.edits.list))
}
