package fdlimit

import "testing"

func TestPartsFitIntoTheLimit(t *testing.T) {
	for limit := 96; limit < 1<<21; limit += 1 + limit/100 {
		b := For(limit)
		if sum := b.Reserved + b.Connections + 2*b.API + b.Raft + b.Probes + b.Metrics; sum > limit {
			t.Fatalf("%+v adds up to %d", b, sum)
		}
		for _, nodes := range []int{0, 1, 10_000} {
			if clients := b.Clients(nodes); clients < 1 || clients >= b.Connections {
				t.Fatalf("%+v allows %d clients beside %d nodes", b, clients, nodes)
			}
		}
	}
}

func TestUsualLimitsAllowWhatTheManualSays(t *testing.T) {
	if clients := For(Recommended).Clients(100); clients < 2048 {
		t.Errorf("the recommended limit allows %d clients", clients)
	}
	b := For(65536) // the systemd unit's
	if b.API != 1024 || b.Raft != 256 || b.Probes != 128 || b.Metrics != 64 || b.Connections-b.Clients(10_000) < 20_000 {
		t.Errorf("the unit's budget is %+v", b)
	}
}
