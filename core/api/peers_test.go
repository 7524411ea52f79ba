package api

import (
	"testing"
	"testing/iotest"

	"github.com/rowelhq/rowel/core/api/internal/rpc"
)

func TestPeerConnectionIsSharedUntilTheCertificateChanges(t *testing.T) {
	var peers rpc.Links
	defer peers.Close()
	s := newSite(t)
	old, renewed := s.credentials("ctl-1"), s.credentials("ctl-1")
	peer := rpc.Peer{Name: "ctl-2", Address: "ctl-2:1"}
	first := valueOf(peers.To(peer, old))
	sameList(t, "shared", []bool{valueOf(peers.To(peer, old)) == first, valueOf(peers.To(peer, renewed)) == first}, true,
		false)
}

func TestProbeNeedsTheNamedControllerAndNewConnections(t *testing.T) {
	f, peer := newFixture(t), newFixture(t)
	server := fakeController(t, peer.handler().ServeHTTP)
	t.Cleanup(f.server.peers.Close)
	reached := func(name, address string) bool { return f.server.ProbePeer(t.Context(), name, address, 10) == nil }
	address := server.Listener.Addr().String()
	same(t, "an invalid address", reached("ctl-1", "no port"), false)
	same(t, "a dead one", reached("ctl-1", deadAddress(t)), false)
	same(t, "the controller", reached("ctl-1", address), true)
	same(t, "another one", reached("ctl-2", address), false)
}

func TestEchoAnswersOnlyACompleteRequest(t *testing.T) {
	f := newFixture(t)
	same(t, "the controller's name", f.post(onSocket(0).conn, echoPath, nil, iotest.ErrReader(errInjected)).Header().Get(echoHeader), "")
}
