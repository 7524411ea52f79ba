package scontrol_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

func runScontrol(t *testing.T, f *clitest.FakeAPI, request string) clitest.Result {
	t.Helper()
	return f.Run(t, append([]string{"scontrol"}, strings.Fields(request)...)...)
}

func TestScontrolChanges(t *testing.T) {
	f := rowel.Populated(t)
	rival := *clitest.PendingArray()
	rival.ID, rival.ArrayID = 15, 15
	f.Jobs = append(f.Jobs, &rival)
	for request, want := range map[string]string{
		"hold 7": "hold releasable=false 7", "uhold 7": "hold releasable=true 7", "REL 7 12_3": "release 7 12_3",
		"requeue 7,8": "requeue hold=false 7 8", "requeuehold Incomplete 7": "requeue hold=true 7",
		"suspend 7": "suspend 7", "resume 7": "resume 7", "update job 7 Priority=0": "hold releasable=false 7",
		"top 12": "update name= time=0 priority=1053827 limit=0 12",
		"update JobId=7 TimeLimit=1:00:00 JobName=x": "update name=x time=3600 priority=0 limit=0 7",
		"upd jobname=train time=2":                   "update name= time=120 priority=0 limit=0 7",
	} {
		f.Controls = nil
		runScontrol(t, f, request).OK(t)
		if diff := cmp.Diff([]string{want}, f.Controls); diff != "" {
			t.Errorf("scontrol %s: %s", request, diff)
		}
	}
	input := "update NodeName=n[1-2] State=DRAIN Reason='new fan' # remark\nbogus\noneliner\nshow lic\nquit\nversion\n"
	got := rowel.RunReading(t, input, "scontrol", "--address", f.Address)
	got.Fails(t, 1, "invalid keyword")
	if got.Stdout != "LicenseName=matlab Total=25 Used=0 Free=25 Reserved=0 Remote=no\n" {
		t.Errorf("interactive output: %q", got.Stdout)
	}
	if got := f.Drained; got.GetReason() != "new fan" || len(got.GetNames()) != 2 {
		t.Errorf("drained %v", got)
	}
	runScontrol(t, f, "update nodename=n1 state=resume").OK(t)
	if got := f.Resumed.GetNames(); !slices.Equal(got, []string{"n1"}) {
		t.Errorf("resumed %v", got)
	}
	runScontrol(t, f, "delete NodeName=n1").Fails(t, 1, "node n1 has jobs")
	for request, want := range map[string]string{
		"notify 7": "too few arguments", "show colour": "invalid entity", "write x 7": "write batch_script JOB",
		"update JobId=7 Shared=1": `not supported: "shared"`, "update State=DRAIN": "no valid entity",
		"hold":                            "too few arguments",
		"update NodeName=n1 State=NoResp": "State=NoResp is not supported", "update x": "write KEY=VALUE",
		"update NodeName=n1 State=DRAIN": "must specify a reason", "create reservation": "needs StartTime",
		"create reservation StartTime=now Duration=5 Nodes=n1 Users=root MaxStartDelay=5": "--time-min",
		"power": "invalid power request", "power up asap n1": "invalid power request", "power up n1 Reason=x": "invalid power request",
		"power down n1 Action=x": "takes only Reason", "update NodeName=n1 NodeAddr=": "cannot be empty",
	} {
		runScontrol(t, f, request).Fails(t, 64, want)
	}
}

func TestScontrolShow(t *testing.T) {
	f := rowel.Populated(t)
	f.Payload = &core.Payload{Script: []byte("#!/bin/sh\ntrue\n")}
	f.Jobs[0].Spec.Account, f.Jobs[0].Spec.QOS = "optics", "gold"
	f.Spec = []byte(`{"accounts":[{"name":"optics","parent":"physics"},{"name":"physics","limits":{"group":{"cpus":100}}}],
		"qos":[{"name":"gold","limits":{"per_user":{"cpus":20},"per_account":{"jobs":3}}},{"name":"idle"}],
		"reservations":[{"name":"fans","start":"2026-12-01T08:00:00Z","end":"2026-12-01T18:00:00Z","nodes":"n2","maintenance":true}]}`)
	for request, want := range map[string][]string{
		"show job": {
			"JobId=7 JobName=train\n", "JobId=12 ArrayJobId=12 ArrayTaskId=4-7%2 ",
			"SchedNodeList=n[10,12]", "ExitCode=0:9",
		},
		"sh JobID=7": {"StdOut=/home/alice/slurm-7.out\n", "AllocTRES=cpu=8,mem=4G,node=2,billing=8\n"},
		"show nodes": {"RealMemory=262144 AllocMem=2048", "State=MIXED ", "Partitions=main\n"},
		"show node=n2": {
			"State=IDLE+DRAIN+MAINTENANCE+RESERVED ",
			"Reason=replacing the fan [root@2026-12-01T11:00:00]",
		},
		"show res":       {"Nodes=n2 NodeCnt=1 CoreCnt=64", "Flags=MAINT,SPEC_NODES", "State=ACTIVE"},
		"show assoc_mgr": {"GrpTRES=cpu=100(8),mem=N(4096),energy=N(0),node=N(2),billing=N(8)", "GrpJobsAccrue=N(", "GrpTRESRunMins=cpu=N("},
		"show assoc_mgr flags=qos": {
			"Account Limits\n      optics\n        MaxJobsPA=3(1) ", "User Limits\n      alice(", "\n        MaxTRESPU=cpu=20(8),",
			"User Limits\n        No Users\n",
		},
		"-o show assoc_mgr":       {"Account Limits= optics={MaxJobsPA=3(1) ", "User Limits=No Users\n"},
		"--json show node n1":     {`"alloc_cpus": 4,`, `"architecture": "x86_64",`},
		"show partition --json":   {`"configured": "n[1-2]",`},
		"ping":                    {"Slurmctld(primary) at ctl-1 is UP\n"},
		"show hostnames n[1-2],m": {"n1\nn2\nm\n"},
		"write batch_script 7 -":  {"#!/bin/sh\n"},
		"wait_job 7":              nil,
	} {
		got := runScontrol(t, f, request).OK(t)
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("scontrol %s: no %q in:\n%s", request, part, got)
			}
		}
	}
	if got := runScontrol(t, f, "show node n1,n9"); got.Code != 1 || !strings.HasSuffix(got.Stdout,
		"\n\nNode n9 not found\n") {
		t.Errorf("an unknown node: %+v", got)
	}
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "slurm-7.sh", "an older and longer script")
	runScontrol(t, f, "write batch_script 7").OK(t)
	if script, err := os.ReadFile("slurm-7.sh"); err != nil || string(script) != "#!/bin/sh\ntrue\n" {
		t.Errorf("the file has %q, %v", script, err)
	}
}
