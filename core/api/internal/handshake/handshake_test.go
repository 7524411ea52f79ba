package handshake

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// pipes accepts connections whose other ends are closed, so that reads and writes fail at once.
type pipes struct{ net.Listener }

func (pipes) Accept() (net.Conn, error) {
	near, far := net.Pipe()
	return near, far.Close()
}

type outer struct{ net.Conn }

func (o outer) NetConn() net.Conn { return o.Conn }

type outcome struct {
	client int
	err    error
}

// arrive begins n handshakes, one after another.
func arrive(t *testing.T, l *Listener, n int) ([]net.Conn, chan outcome) {
	conns, outcomes := make([]net.Conn, n), make(chan outcome, n)
	for i := range conns {
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		conns[i] = conn
		go func() {
			_, err := Wait(&tls.ClientHelloInfo{Conn: outer{conn}})
			outcomes <- outcome{i, err}
		}()
		synctest.Wait()
	}
	return conns, outcomes
}

func TestNewestHandshakeGoesNextWhenATurnEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conns, outcomes := arrive(t, NewListener(pipes{}, Limits{Running: 2, Waiting: 3, Wait: time.Hour}), 5)
		for _, end := range []func(){
			func() { _, _ = conns[0].Write(nil) },
			func() { _, _ = conns[1].Read(nil) },
			func() { _ = conns[4].Close() },
		} {
			before := len(outcomes)
			end()
			end() // a turn ends once
			if synctest.Wait(); len(outcomes) != before+1 {
				t.Fatalf("%d handshakes began after one had ended", len(outcomes)-before)
			}
		}
		var got []outcome
		for range conns {
			got = append(got, <-outcomes)
		}
		if want := []outcome{{0, nil}, {1, nil}, {4, nil}, {3, nil}, {2, nil}}; !slices.Equal(got, want) {
			t.Errorf("turns: %v, want %v", got, want)
		}
	})
}

func TestWaitEndsAtEitherLimitOrWithItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := NewListener(pipes{}, Limits{Running: 1, Waiting: 2, Wait: time.Second}), time.Now()
		conns, outcomes := arrive(t, l, 4)
		<-outcomes
		_ = conns[3].Close()
		for _, want := range []struct {
			client int
			after  time.Duration
		}{{1, 0}, {3, 0}, {2, time.Second}} {
			if got := <-outcomes; got.client != want.client || !errors.Is(got.err, errOverloaded) || time.Since(began) != want.after {
				t.Errorf("got %v after %v, want %v", got, time.Since(began), want)
			}
		}
		_ = conns[0].Close()
		if _, outcomes = arrive(t, l, 1); (<-outcomes).err != nil {
			t.Error("the turn was lost")
		}
	})
}
