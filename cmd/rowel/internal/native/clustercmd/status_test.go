package clustercmd_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/wire"
)

func TestStatusPrintsClusterPolicyAndMembers(t *testing.T) {
	want := `Cluster     prod (c0ffee)
Controller  ctl-1, version v1.0.0: live ok, ready ok
Raft        leader, term 3, applied 119 of 120, snapshot at 100
Leader      ctl-1
Policy      backfill@1.0.0 (0123456789ab): 42 cycles, the last took 1.23ms; 1 failures, 1 fallbacks, circuit breaker closed; last fault: missed its deadline of 5s
Jobs        2 PENDING, 1 RUNNING, 5 COMPLETED
Nodes       1 IDLE, 1 DOWN
Warning     insecure = true: nothing is encrypted

MEMBER ROLE      RAFT          API           SERVER-ID
ctl-1  leader    10.0.0.1:6821 10.0.0.1:6817 ctl-1#aaaa
ctl-2  voter     10.0.0.2:6821 10.0.0.2:6817 ctl-2#bbbb
ctl-3  standby   10.0.0.3:6821 10.0.0.3:6817 ctl-3#cccc
ctl-4  non-voter 10.0.0.4:6821               ctl-4#dddd
`
	if diff := cmp.Diff(want, rowel.Populated(t).Run(t, "status").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestStatusOfAFollowerWithoutALeader(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.ClusterStatus = &wire.StatusResponse{Cluster: "prod", ClusterId: "c0ffee", Name: "ctl-2", Version: "v1", Live: "ok", Ready: "no-leader", Role: "candidate", Term: 9}
	want := `Cluster     prod (c0ffee)
Controller  ctl-2, version v1: live ok, ready no-leader
Raft        candidate, term 9, applied 0 of 0, snapshot at 0
Leader      unknown
Jobs        none
Nodes       none
`
	if diff := cmp.Diff(want, f.Run(t, "status").OK(t)); diff != "" {
		t.Error(diff)
	}
}
