package shim

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// frozenConn belongs to a process that is stopped just before its first read.
type frozenConn struct {
	net.Conn
	frozen time.Duration
}

func (c *frozenConn) Read(p []byte) (int, error) {
	time.Sleep(c.frozen)
	c.frozen = 0
	return c.Conn.Read(p)
}

func TestHelloTimesOutOnlyForTheShimsDelay(t *testing.T) {
	for name, test := range map[string]struct {
		frozen, answer time.Duration
		ended          bool
		want           error
	}{
		"a stopped agent":     {frozen: time.Hour},
		"a slow shim":         {answer: helloTimeout - time.Millisecond},
		"a hung shim":         {answer: helloTimeout + time.Millisecond, want: os.ErrDeadlineExceeded},
		"after the handshake": {answer: time.Hour, ended: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				agent, shim := net.Pipe()
				defer agent.Close()
				defer time.AfterFunc(test.answer, func() { _, _ = shim.Write([]byte{1}) }).Stop()
				reader := &helloReader{conn: &frozenConn{agent, test.frozen}}
				if test.ended {
					reader.end()
				}
				if _, err := reader.Read(make([]byte, 1)); !errors.Is(err, test.want) {
					t.Errorf("got %v, want %v", err, test.want)
				}
			})
		})
	}
}
