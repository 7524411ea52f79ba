package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestPartitionIsShownInTheFormOfScontrol(t *testing.T) {
	f := rowel.Populated(t)
	f.Spec = []byte(`{"partitions":[{"name":"cpu","default":true,"max_time":"48h","time_limit":"1h","nodes":"n1","max_nodes":4,"priority":10,` +
		`"allow":{"accounts":["science"]},"deny":{"users":["bob"]}},{"name":"old","state":"down"}]}`)
	want := `PartitionName=cpu
   AllowAccounts=science AllowUsers=ALL AllowQos=ALL
   DenyAccounts= DenyUsers=bob DenyQos=
   Default=YES QoS=N/A
   DefaultTime=01:00:00 MaxTime=2-00:00:00
   MinNodes=0 MaxNodes=4 DefMemPerCPU=0
   Nodes=n1
   PriorityJobFactor=10 PriorityTier=0 PreemptMode=OFF
   State=UP TotalCPUs=64 TotalNodes=1 TotalMemory=256G
`
	if diff := cmp.Diff(want, f.Run(t, "partition", "show", "cpu").OK(t)); diff != "" {
		t.Error(diff)
	}
	if got := f.Run(t, "scontrol", "show", "partitions").OK(t); !strings.Contains(got, "PartitionName=cpu") || !strings.Contains(got, "State=DOWN TotalCPUs=") {
		t.Errorf("got\n%s", got)
	}
	f.Run(t, "partition", "show", "x").Fails(t, core.ExitBadInput, `partition "x" does not exist; this cluster has: cpu, old`)
}
