package e2e

import (
	"testing"
	"time"
)

// TestDeadFirstNameServerOnlyDelays starts a command, the agent and each controller while a look-up takes five seconds.
func TestDeadFirstNameServerOnlyDelays(t *testing.T) {
	t.Parallel()
	h := newHangCluster(t)
	h.useNames()
	jobs := h.startAll()
	h.logIn()
	for host := range firstNameServer {
		h.loseFirstNameServer(host)
	}
	h.wantOnClient("", "squeue")
	h.restartNode()
	jobs.wantJob(hangTimeout, "after the agent's restart")

	for i, r := range h.replicas {
		r.wantCleanStop(hangTimeout)
		h.restartController(i)
	}
	h.awaitReady(h.all()...)
	jobs.wantFullService(hangTimeout)
	h.wantRest()
	h.wantNoExit()
}

// TestControllersSwapAddresses restarts two controllers on each other's hosts, before their names follow. The third
// controller and the agent keep running, and must reach each of the two as their leader.
func TestControllersSwapAddresses(t *testing.T) {
	t.Parallel()
	const staleNames = 10 * time.Second
	h := newHangCluster(t)
	h.useNames()
	jobs := h.startAll()
	h.logIn()
	moved := []int{1, 2}
	for _, i := range moved {
		h.replicas[i].wantCleanStop(hangTimeout)
	}
	h.hostOf = []int{0, 2, 1}
	for _, i := range moved {
		h.replicas[i].probes = h.net.Hosts[h.hostOf[i]].At(probesPort)
		h.restartController(i)
	}
	waitFor(t.Context(), staleNames)
	h.publishAddresses()

	for _, i := range moved {
		eventually(t, hangTimeout, h.replicas[i].name+" leads", func() bool {
			_, err := h.client.TransferLeadership(t.Context(), h.replicas[i].name)
			return err == nil || h.replicas[i].leads()
		})
		h.awaitReady(h.all()...)
		jobs.wantFullService(hangTimeout)
	}
	h.wantOnClient("", "squeue")
	h.wantNoExit()
}
