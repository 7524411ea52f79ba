package clustercmd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestNodesPrintsOneLineANode(t *testing.T) {
	f := rowel.Populated(t)
	down := clitest.MixedNode()
	down.Name, down.Down, down.DownReason = "n3", true, "does not answer"
	f.Nodes = append(f.Nodes, down)
	want := `NODELIST STATE   CPUS(A/I/T) MEMORY(A/T) JOBS REASON
n1       MIXED       4/60/64     2G/256G    1
n2       DRAINED     0/64/64      0/256G    0 replacing the fan
n3       DOWN        4/60/64     2G/256G    1 does not answer
`
	if diff := cmp.Diff(want, f.Run(t, "nodes").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestNodeShowPrintsARecordAsScontrolDoes(t *testing.T) {
	want := `NodeName=n1 State=MIXED
   NodeAddr=10.0.0.1 Version=v1.0.0 OS=linux 6.18.0 amd64
   CPUAlloc=4 CPUTot=64 CPULoad=1.50
   AllocMem=2G RealMemory=256G
   RegisterTime=2026-11-30T12:00:00 LastHeard=2026-12-01T12:00:00 ClockSkew=-0.002s
   Lacks=jobs are not limited
   Labels=disk=nvme,rack=r1
   Jobs=7,12_[4-7%2],12_3
`
	if diff := cmp.Diff(want, rowel.Populated(t).Run(t, "node", "show", "n1").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestNodeShowSaysWhoDrainedANodeAndWhy(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Nodes = []*core.Node{clitest.DrainedNode()}
	want := `NodeName=n2 State=DRAINED
   NodeAddr=10.0.0.2 Version=v1.0.0 OS=
   CPUAlloc=0 CPUTot=64 CPULoad=1.50
   AllocMem=0 RealMemory=256G
   RegisterTime=2026-11-30T12:00:00 LastHeard=2026-12-01T12:00:00 ClockSkew=-0.002s
   Lacks=jobs are not limited
   DrainReason=replacing the fan [root@2026-12-01T11:00:00]
   Jobs=
`
	if diff := cmp.Diff(want, f.Run(t, "node", "show", "n2").OK(t)); diff != "" {
		t.Error(diff)
	}
}

func TestNodeShowTellsWhatChecksSay(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	node := clitest.MixedNode()
	node.Objections = []core.Objection{{Check: "disk", Reason: "/ is full", At: clitest.Now}}
	node.Claim = core.Claim{Check: "burn", At: clitest.Now}
	f.Nodes, f.Notes = []*core.Node{node}, []string{"node n1 takes no jobs yet: check disk: / is full"}
	f.Checks = []*wire.CheckReport{
		{Check: "disk", Verdict: "unfit", Reason: "/ is full", InARow: 7, Age: durationpb.New(35*time.Second + 1), Took: durationpb.New(410 * time.Microsecond)},
		{Check: "clock", Fault: "no answer within 5s", InARow: 1, Age: durationpb.New(time.Minute + 1), Took: durationpb.New(5 * time.Second)},
	}
	want := `   Unfit=disk: / is full [2026-12-01T12:00:00]
   ClaimedBy=burn [2026-12-01T12:00:00]
   Check=disk Verdict=unfit InARow=7 Age=35s Took=410µs Reason=/ is full
   Check=clock Verdict=none InARow=1 Age=1m0s Took=5s Fault=no answer within 5s
`
	if got := f.Run(t, "node", "show", "n1").OK(t); !strings.Contains(got, want) {
		t.Errorf("want in it\n%s\ngot\n%s", want, got)
	}
	if got := f.Run(t, "nodes", "--noheader").OK(t); !strings.Contains(got, "DRAINING") || !strings.Contains(got, "check disk: / is full") {
		t.Errorf("listed as %s", got)
	}
	if got := f.Run(t, "node", "resume", "n1"); got.Stderr != f.Notes[0]+"\n" {
		t.Errorf("resume says %q", got.Stderr)
	}
}

func TestNodeDrainNeedsAReason(t *testing.T) {
	rowel.Run(t, "node", "drain", "n1").Fails(t, 64, "node drain: missing --reason")
	rowel.Run(t, "node", "drain", "--reason", "x").Fails(t, 64, "node drain: missing argument NODES...")
	rowel.Run(t, "node", "resume", "no spaces").Fails(t, 64, "node name")

	f := rowel.NewFakeAPI(t)
	f.Run(t, "node", "drain", "n1", "n2", "--reason", "new fan").OK(t)
	if diff := cmp.Diff(&wire.DrainRequest{Names: []string{"n1", "n2"}, Reason: "new fan"}, f.Drained, protocmp.Transform()); diff != "" {
		t.Error(diff)
	}
	f.Run(t, "node", "resume", "n1").OK(t)
	if diff := cmp.Diff(&wire.ResumeRequest{Names: []string{"n1"}}, f.Resumed, protocmp.Transform()); diff != "" {
		t.Error(diff)
	}
}
