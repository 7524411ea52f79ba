package x11

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/yamux"
)

// tunnelPair returns both ends of a tunnel. Each message is copied only by its sender.
func tunnelPair(t *testing.T) (node, srun *Tunnel) {
	toNode, toSrun := make(chan []byte, 100), make(chan []byte, 100)
	node = newTunnel(yamux.Client, func(data []byte) { toSrun <- data })
	srun = newTunnel(yamux.Server, func(data []byte) { toNode <- data })
	for end, messages := range map[*Tunnel]chan []byte{node: toNode, srun: toSrun} {
		t.Cleanup(end.Close)
		go func() {
			for {
				select {
				case data := <-messages:
					end.Take(data)
				case <-t.Context().Done():
					return
				}
			}
		}()
	}
	return node, srun
}

// The step's link outlasts failovers, and srun's standard error is its user's.
func TestTunnelHasNoTimeoutAndNoLog(t *testing.T) {
	open := func(link io.ReadWriteCloser, c *yamux.Config) (*yamux.Session, error) {
		if c.EnableKeepAlive || c.StreamOpenTimeout != 0 || c.ConnectionWriteTimeout < 365*24*time.Hour || c.LogOutput != io.Discard {
			t.Errorf("got %+v", c)
		}
		return yamux.Client(link, c)
	}
	newTunnel(open, func([]byte) {}).Close()
}
