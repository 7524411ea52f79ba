package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func (f *fakeAPI) scontrol(t *testing.T, request string) result {
	t.Helper()
	return f.run(t, append([]string{"scontrol"}, strings.Fields(request)...)...)
}

func TestScontrolChanges(t *testing.T) {
	f := populated(t)
	rival := *pendingArray()
	rival.ID, rival.ArrayID = 15, 15
	f.jobs = append(f.jobs, &rival)
	for request, want := range map[string]string{
		"hold 7": "hold releasable=false 7", "uhold 7": "hold releasable=true 7", "REL 7 12_3": "release 7 12_3",
		"requeue 7,8": "requeue hold=false 7 8", "requeuehold Incomplete 7": "requeue hold=true 7",
		"suspend 7": "suspend 7", "resume 7": "resume 7", "update job 7 Priority=0": "hold releasable=false 7",
		"top 12": "update name= time=0 priority=1053827 limit=0 12",
		"update JobId=7 TimeLimit=1:00:00 JobName=x": "update name=x time=3600 priority=0 limit=0 7",
		"upd jobname=train time=2":                   "update name= time=120 priority=0 limit=0 7",
	} {
		f.controls = nil
		f.scontrol(t, request).ok(t)
		if diff := cmp.Diff([]string{want}, f.controls); diff != "" {
			t.Errorf("scontrol %s: %s", request, diff)
		}
	}
	input := "update NodeName=n[1-2] State=DRAIN Reason='new fan' # remark\nbogus\noneliner\nshow lic\nquit\nversion\n"
	got := rowelReading(t, input, "scontrol", "--address", f.address)
	got.fails(t, 1, "invalid keyword")
	if got.stdout != "LicenseName=matlab Total=25 Used=0 Free=25 Reserved=0 Remote=no\n" {
		t.Errorf("interactive output: %q", got.stdout)
	}
	if got := f.drained; got.GetReason() != "new fan" || len(got.GetNames()) != 2 {
		t.Errorf("drained %v", got)
	}
	f.scontrol(t, "update nodename=n1 state=resume").ok(t)
	if got := f.resumed.GetNames(); !slices.Equal(got, []string{"n1"}) {
		t.Errorf("resumed %v", got)
	}
	if got = f.scontrol(t, "update NodeName=n1 NodeAddr=10.0.0.9 NodeHostname=n1"); got.code != 0 || !strings.Contains(got.stderr, "not stored") {
		t.Errorf("a ResumeProgram's update of the address: %+v", got)
	}
	f.scontrol(t, "delete NodeName=n1").fails(t, 1, "node n1 has jobs")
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
		f.scontrol(t, request).fails(t, 64, want)
	}
}

func TestScontrolShow(t *testing.T) {
	f := populated(t)
	f.payload = &core.Payload{Script: []byte("#!/bin/sh\ntrue\n")}
	f.jobs[0].Spec.Account, f.jobs[0].Spec.QOS = "optics", "gold"
	f.spec = []byte(`{"accounts":[{"name":"optics","parent":"physics"},{"name":"physics","limits":{"group":{"cpus":100}}}],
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
		got := f.scontrol(t, request).ok(t)
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("scontrol %s: no %q in:\n%s", request, part, got)
			}
		}
	}
	if got := f.scontrol(t, "show node n1,n9"); got.code != 1 || !strings.HasSuffix(got.stdout,
		"\n\nNode n9 not found\n") {
		t.Errorf("an unknown node: %+v", got)
	}
	t.Chdir(t.TempDir())
	writeFile(t, "slurm-7.sh", "an older and longer script")
	f.scontrol(t, "write batch_script 7").ok(t)
	if script, err := os.ReadFile("slurm-7.sh"); err != nil || string(script) != "#!/bin/sh\ntrue\n" {
		t.Errorf("the file has %q, %v", script, err)
	}
}

func TestScancelSelects(t *testing.T) {
	for options, want := range map[string][]string{
		"7 8_3": {"7", "8_3"}, "-b 7": {"7"}, "-u 1001 -t PD": {"12"}, "--wckey=k": {"7"}, "--wckey=k 12": nil,
		"-u 4242": nil, "-t CF": nil, "-i -t R,PD": {"12"},
	} {
		f := populated(t)
		f.jobs[0].Spec.Terms = &core.Terms{WCKey: "k"}
		rowelReading(t, "what\nn\ny\n", append([]string{"scancel", "--address", f.address},
			strings.Fields(options)...)...).ok(t)
		if !slices.Equal(f.cancelled, want) || want == nil && f.filter != nil {
			t.Errorf("scancel %s cancelled %q with the filter %v, want %q", options, f.cancelled, f.filter, want)
		}
	}
	rowel(t, "scancel").fails(t, 64, "No job identification provided")
	rowel(t, "scancel", "--me", "").fails(t, 64, "No job identification provided")
}

func TestScancelOfAnUnknownJob(t *testing.T) {
	f := newFakeAPI(t)
	f.unknown = "9"
	f.run(t, "scancel", "9").fails(t, 1, "Kill job error on job id 9: Invalid job id specified")
	f.run(t, "scancel", "--quiet", "9").ok(t)
	f.spec = []byte(`{"slurm":{"strict":true}}`)
	f.run(t, "scancel", "9").ok(t)
}
