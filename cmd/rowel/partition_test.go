package main

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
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

func TestReservationIsShownInTheFormOfScontrol(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Spec = []byte(`{"reservations":[{"name":"course","start":"2026-12-01T08:00:00Z","end":"2026-12-01T18:00:00Z","nodes":"n[1-4]","users":["ann"]},` +
		`{"name":"fans","start":"2026-12-24T08:00:00Z","end":"2026-12-26T08:00:00Z","nodes":"ALL","maintenance":true}]}`)
	want := `ReservationName=course StartTime=2026-12-01T08:00:00 EndTime=2026-12-01T18:00:00 Duration=10:00:00
   Nodes=n[1-4] Flags=
   Users=ann Accounts= State=ACTIVE

ReservationName=fans StartTime=2026-12-24T08:00:00 EndTime=2026-12-26T08:00:00 Duration=2-00:00:00
   Nodes=ALL Flags=MAINT
   Users= Accounts= State=INACTIVE
`
	if diff := cmp.Diff(want, f.Run(t, "reservation", "show").OK(t)); diff != "" {
		t.Error(diff)
	}
	f.Run(t, "reservation", "show", "x").Fails(t, core.ExitFailure, `reservation "x" does not exist`)
}

func TestJobIsShownWithItsTerms(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	job := clitest.PendingArray()
	job.Spec.Account, job.Spec.QOS, job.Spec.Gres, job.Spec.Exclusive = "physics", "long", "gpu:2", true
	job.Spec.Terms = &core.Terms{
		Constraint: "ib", Exclude: "n3", Partitions: "main,long", Begin: clitest.Now, MinTime: time.Hour, MailOn: "END",
		Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: 7}}, {Kind: core.Singleton}},
	}
	f.Jobs = []*core.Job{job}
	got := f.Run(t, "job", "show", "12").OK(t)
	for _, line := range []string{
		"Account=physics QOS=long", "Partitions=main,long", "Dependency=afterok:7,singleton", "TresPerNode=gpu:2 OverSubscribe=EXCLUSIVE",
		"Features=ib ExcNodeList=n3", "MailType=END", "TimeMin=01:00:00",
	} {
		if !strings.Contains(got, line) {
			t.Errorf("%s is not in\n%s", line, got)
		}
	}
}
