package api

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// TestStrangersAreRefusedByTheirHeaders: a request's body is not read, let alone decoded,
// before it is known whom it is from.
func TestStrangersAreRefusedByTheirHeaders(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	conn, err := tls.Dial("tcp", r.address, s.trust.Client(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/proto\r\nContent-Length: 10000000\r\n\r\n", wireconnect.JobServiceSubmitProcedure)
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatalf("it waits for the body: %v", err)
	}
	if answer.StatusCode != http.StatusForbidden {
		t.Errorf("the answer is %s", answer.Status)
	}
}

func TestHeadersAreBounded(t *testing.T) {
	r := alone(t, false)
	for size, want := range map[int]int{maxHeaderBytes / 2: http.StatusOK, 2 * maxHeaderBytes: http.StatusRequestHeaderFieldsTooLarge} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+r.address+wireconnect.ClusterServiceStatusProcedure, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("X-Flood", strings.Repeat("x", size))
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("%d bytes of headers: %s, want %d", size, answer.Status, want)
		}
	}
}

// TestIdleStrangersKeepNobodyOut: the oldest of them makes room, and who is known stays.
func TestIdleStrangersKeepNobodyOut(t *testing.T) {
	s := newSite(t)
	r := unserved(t, "ctl-1", state.New(), &sync.Mutex{}, false)
	credentials, err := pki.Open(s.issue(pki.Controller, "ctl-1", time.Now()), "prod", "ctl-1", pki.Controller)
	if err != nil {
		t.Fatal(err)
	}
	r.server.config.Credentials, r.server.descriptors.API = credentials, 8
	r.socket = t.TempDir() + "/s"
	r.serve()
	known := r.clientAs(s.as(pki.User, "ann", time.Now()))
	follow, cancel := context.WithCancel(t.Context())
	defer cancel()
	if _, err := known.Jobs(follow, JobFilter{}); err != nil {
		t.Fatal(err)
	}
	var idle []net.Conn
	for range 100 {
		conn, err := net.Dial("tcp", r.address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		idle = append(idle, conn)
	}
	_ = idle[0].SetReadDeadline(time.Now().Add(30 * time.Second))
	if _, err := idle[0].Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Errorf("the first idle connection is still there: %v", err)
	}
	if _, err := known.Jobs(t.Context(), JobFilter{}); err != nil {
		t.Errorf("somebody who is known: %v", err)
	}
	if _, err := r.clientAs(s.as(pki.User, "bob", time.Now())).Jobs(t.Context(), JobFilter{}); err != nil {
		t.Errorf("somebody new: %v", err)
	}
}

func isTimeout(err error) bool {
	timeout, ok := err.(net.Error)
	return ok && timeout.Timeout()
}

func TestWhoAsksTooMuchIsToldSo(t *testing.T) {
	bob, ann := identity{User: "bob", Role: core.RoleUser}, identity{User: "ann", Role: core.RoleUser}
	for _, tc := range []struct {
		name   string
		ends   bool // the requests do, at once
		times  int
		pauses time.Duration
		want   string
	}{
		{"too often", true, 4000, 0, "rate limit exceeded for user bob (1000 requests/s)"},
		{"too many under way", false, 5000, time.Millisecond, "concurrent request limit exceeded for user bob (4096)"},
		{"in measure", true, 5000, time.Millisecond, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := NewServer(Config{})
			told := ""
			for range tc.times {
				visit, err := s.limit(bob, nil)
				if err != nil {
					told = err.Error()
				}
				if tc.ends {
					visit.End()
				}
				time.Sleep(tc.pauses)
			}
			if (told == "") != (tc.want == "") || !strings.Contains(told, tc.want) {
				t.Errorf("%s: told %q, want %q", tc.name, told, tc.want)
			}
			if _, err := s.limit(ann, nil); err != nil {
				t.Errorf("%s: somebody else is told %v", tc.name, err)
			}
			if _, err := s.limit(identity{User: "bob", Role: core.RoleAdmin}, nil); err != nil {
				t.Errorf("%s: an admin is told %v", tc.name, err)
			}
		})
	}
}

// TestUserCannotTakeEveryConnection: each costs the controller a file descriptor.
func TestUserCannotTakeEveryConnection(t *testing.T) {
	s := newSite(t)
	r := s.secured("ctl-1", state.New(), &sync.Mutex{})
	bob := s.as(pki.User, "bob", time.Now())
	r.server.userLimits.Connections = 2
	ask := func(c *Client) error {
		_, err := c.Jobs(t.Context(), JobFilter{})
		return err
	}
	first, second, third := r.clientAs(bob), r.clientAs(bob), r.clientAs(bob)
	if err := errors.Join(ask(first), ask(second), ask(first)); err != nil {
		t.Fatal(err)
	}
	if err := ask(third); core.KindOf(err) != core.Exhausted || !strings.Contains(err.Error(), "connection limit exceeded for user bob (2)") {
		t.Errorf("the third connection: %v", err)
	}
	if err := ask(r.clientAs(s.as(pki.User, "ann", time.Now()))); err != nil {
		t.Errorf("somebody else: %v", err)
	}
	first.Close()
	for ask(third) != nil { // the server hears of it a moment later
		time.Sleep(time.Millisecond)
	}
}

func TestStatusWarnsOfAnInsecureCluster(t *testing.T) {
	for _, insecure := range []bool{true, false} {
		status, err := alone(t, insecure).local().Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if warned := strings.Contains(strings.Join(status.GetWarnings(), "\n"), "insecure = true"); warned != insecure {
			t.Errorf("insecure = %v, and it warns of %q", insecure, status.GetWarnings())
		}
	}
}
