// Package lobbytest tests that a controller's port times out slow clients and serves other clients meanwhile.
package lobbytest

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Port is what is tested.
type Port struct {
	// Serve answers on a listener until ctx is done.
	Serve  func(ctx context.Context, listener net.Listener) error
	Asks   string        // a request after whose answer the port hangs up
	Says   string        // something that the answer has
	Within time.Duration // no slow client is there for longer
}

// each is how many clients of each kind there are at a time.
const each = 20

// EndSlowClients fails the test unless the port ends all of them, and answers somebody else while
// they are there. It runs by a clock of its own.
func EndSlowClients(t *testing.T, port Port) {
	for name, dawdle := range map[string]func(conn net.Conn, asks string) error{
		"say nothing": func(conn net.Conn, _ string) error {
			_, err := conn.Read(make([]byte, 1))
			return err
		},
		"send a byte a second": func(conn net.Conn, asks string) error {
			go io.Copy(io.Discard, conn) //nolint:errcheck // what is answered does not matter
			for i := 0; ; i++ {
				if _, err := io.WriteString(conn, asks[i%len(asks):][:1]); err != nil {
					return err
				}
				time.Sleep(time.Second)
			}
		},
		"ask and never read": func(conn net.Conn, asks string) error {
			for {
				if _, err := io.WriteString(conn, asks); err != nil {
					return err
				}
			}
		},
		"read a byte a second": func(conn net.Conn, asks string) error {
			go io.WriteString(conn, asks) //nolint:errcheck // reading tells
			for {
				if _, err := conn.Read(make([]byte, 1)); err != nil {
					return err
				}
				time.Sleep(time.Second)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { port.suffer(t, dawdle) })
		})
	}
}

func (p *Port) suffer(t *testing.T, dawdle func(conn net.Conn, asks string) error) {
	listener := Listen()
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- p.Serve(ctx, listener) }()
	began := time.Now()
	var slow sync.WaitGroup
	for range each {
		conn := listener.Dial()
		slow.Go(func() {
			if err := dawdle(conn, p.Asks); err == nil || time.Since(began) > p.Within {
				t.Errorf("one was there for %v: %v", time.Since(began), err)
			}
			conn.Close()
		})
	}
	synctest.Wait()
	conn := listener.Dial()
	go io.WriteString(conn, p.Asks) //nolint:errcheck // the answer tells
	answer, _ := io.ReadAll(conn)   // the port hangs up, or the answer is short
	if !strings.Contains(string(answer), p.Says) || time.Since(began) > time.Second {
		t.Errorf("somebody else gets %.200q after %v, want %q", answer, time.Since(began), p.Says)
	}
	conn.Close()
	slow.Wait()
	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
