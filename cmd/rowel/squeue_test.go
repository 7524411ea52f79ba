package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd"
	"github.com/rowelhq/rowel/core"
)

func TestSqueueHasSlurmsColumns(t *testing.T) {
	for options, want := range map[string]string{
		"": `             JOBID PARTITION     NAME     USER ST       TIME  NODES NODELIST(REASON)
                 7      main    train    alice  R    1:00:05      2 n[1-2]
        12_[4-7%2]      main    sweep      bob PD       0:00      1 (Resources)
              12_3      main    sweep      bob  F       0:42      1 n1
`,
		"-h -u alice -j 7 -o %i|%.4T|%D": "7|RUNN|2\n",
		"-j 12_3 -O jobid:4,name:.8,state": `JOBI    NAMESTATE               
13     sweepFAILED              
`,
		"-h -j 12_5 -o %i":          "12_[4-7%2]\n",
		"--start -h -o %i|%Y|%t|%S": "12_[4-7%2]|n[10,12]|PD|2026-12-01T13:00:00\n",
		"-r -h -j 12 -o %i":         "12_4\n12_5\n12_6\n12_7\n12_3\n",
		"--sort=-A -h -o %i":        "12_3\n12_[4-7%2]\n7\n",
		"-h -w n2 -o %i":            "7\n",
		"-h -n sweep -p x -o %i":    "",
		"-l -h -p main -j 7":        "                 7      main    train    alice  RUNNING    1:00:05   1:30:00      2 n[1-2]\n",
	} {
		if diff := cmp.Diff(want, populated(t).run(t, append([]string{"squeue"}, strings.Fields(options)...)...).ok(t)); diff != "" {
			t.Errorf("squeue %s: %s", options, diff)
		}
	}
	rowel(t, "squeue", "-o", "%!").fails(t, 64, "a letter must follow %")
	rowel(t, "squeue", "-o", "%J").fails(t, 64, "unknown format letter %J: use %i, %A")
	rowel(t, "squeue", "--sort=!").fails(t, 64, `unknown sort key "!": use %i`)
	rowel(t, "squeue", "-O", "jobs").fails(t, 64, `unknown field "jobs": use JobArrayID`)
}

func TestSinfoHasSlurmsColumns(t *testing.T) {
	for options, want := range map[string]string{
		"": `PARTITION AVAIL  TIMELIMIT  NODES  STATE NODELIST
long         up 2-00:00:00      1    mix n1
main*        up   infinite      1    mix n1
main*        up   infinite      1  drain n2
`,
		"-N -p main": `NODELIST  NODES PARTITION STATE 
n1            1     main* mix   
n2            1     main* drain 
`,
		"-s -h -p main":                         "main*        up   infinite          1/0/1/2 n[1-2]\n",
		"-h -l -p long":                         "long         up 2-00:00:00 1-infinite      1       mixed n1\n",
		"-h -O nodelist:8,statelong:.7 -p long": "n1        mixed\n",
		"-h -R -o %E|%u|%N":                     "replacing the fan|root|n2\n",
		"-h -o %D|%C|%c":                        "2|4/60/64/128|64\n",
		"-h -t drain -o %n,%T":                  "n2,drained\n",
		"-h -n n1 -o %N=%f":                     "n1=disk=nvme,rack=r1\n",
	} {
		f := populated(t)
		f.spec = []byte(`{"partitions":[{"name":"long","nodes":"n1","max_time":"48h"},{"name":"main","default":true}]}`)
		if diff := cmp.Diff(want, f.run(t, append([]string{"sinfo"}, strings.Fields(options)...)...).ok(t)); diff != "" {
			t.Errorf("sinfo %s: %s", options, diff)
		}
	}
}

func TestSacctHasSlurmsColumns(t *testing.T) {
	for options, want := range map[string]string{
		"": `JobID           JobName  Partition    Account  AllocCPUS      State ExitCode 
------------ ---------- ---------- ---------- ---------- ---------- -------- 
12_3              sweep       main                    64     FAILED      0:9 
12_[4-7%2]        sweep       main                     0    PENDING      0:0 
7                 train       main                     8    RUNNING      0:0 
`,
		"-n -P -j 12_3 -o jobid,state,elapsed":  "12_3|FAILED|00:00:42\n",
		"-p -j 7 -o jobid,nodelist":             "JobID|NodeList|\n7|n[1-2]|\n",
		"-n -j 7 --format=jobname%3,state%-9":   "tr+ RUNNING   \n",
		"-b -n -X -j 7":                         "7               RUNNING      0:0 \n",
		"-n -P -j 7 -o ntasks,alloctres":        "4|cpu=8,gres/gpu:a100=3,mem=4G,node=2\n",
		"-n -P -j 12_5 -o allocnodes,alloctres": "0|\n",
	} {
		f := populated(t)
		f.jobs[0].Placements[0].Gres, f.jobs[0].Placements[1].Gres = "gpu:a100:1", "gpu:a100:2"
		if diff := cmp.Diff(want, f.run(t, append([]string{"sacct"}, strings.Fields(options)...)...).ok(t)); diff != "" {
			t.Errorf("sacct %s: %s", options, diff)
		}
		if since := f.asked.GetSince(); (since == nil) != strings.Contains(options, "-j") {
			t.Errorf("sacct %s asks for jobs since %v", options, since)
		}
	}
	rowel(t, "sacct", "-o", "colour").fails(t, 64, `unknown field "colour"`)
	if out := rowel(t, "sacct", "--helpformat").ok(t); !strings.Contains(out, "\nAllocTRES\n") {
		t.Errorf("sacct --helpformat: %s", out)
	}
}

func TestScontrolDoesWhatRowelsCommandsDo(t *testing.T) {
	f := populated(t)
	rival := *pendingArray()
	rival.ID, rival.ArrayID = 15, 15
	f.jobs = append(f.jobs, &rival)
	for request, want := range map[string]string{
		"hold 7": "hold releasable=false 7", "uhold 7": "hold releasable=true 7", "release 7 12_3": "release 7 12_3",
		"top 12":    "update name= time=0 priority=1053827 limit=0 12",
		"requeue 7": "requeue hold=false 7", "requeuehold 7": "requeue hold=true 7",
		"suspend 7": "suspend 7", "resume 7": "resume 7",
		"update JobId=7 TimeLimit=1:00:00 JobName=x": "update name=x time=3600 priority=0 limit=0 7",
	} {
		f.controls = nil
		f.run(t, append([]string{"scontrol"}, strings.Fields(request)...)...).ok(t)
		if diff := cmp.Diff([]string{want}, f.controls); diff != "" {
			t.Errorf("scontrol %s: %s", request, diff)
		}
	}
	f.run(t, "scontrol", "update", "NodeName=n[1-2]", "State=DRAIN", "Reason=new fan").ok(t)
	if got := f.drained; got.GetReason() != "new fan" || len(got.GetNames()) != 2 {
		t.Errorf("drained %v", got)
	}
	f.run(t, "scontrol", "update", "nodename=n1", "state=resume").ok(t)
	if got := f.run(t, "scontrol", "show", "job", "7").ok(t); !strings.HasPrefix(got, "JobId=7 JobName=train\n") {
		t.Errorf("show job printed %q", got)
	}
	f.payload = &core.Payload{Script: []byte("#!/bin/sh\ntrue\n")}
	for request, want := range map[string][]string{
		"show job": {"JobId=7 ", "JobId=12 "}, "show node": {"NodeName=n1 "}, "show node n[1-2]": {"NodeName=n1 ", "\n\n"},
		"write batch_script 7 -": {"#!/bin/sh\n"},
	} {
		got := f.run(t, append([]string{"scontrol"}, strings.Fields(request)...)...).ok(t)
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("scontrol %s: no %q in %q", request, part, got)
			}
		}
	}
	t.Chdir(t.TempDir())
	f.run(t, "scontrol", "write", "batch_script", "7").ok(t)
	if script, err := os.ReadFile("slurm-7.sh"); err != nil || !strings.HasPrefix(string(script), "#!/bin/sh\n") {
		t.Errorf("the file has %q, %v", script, err)
	}
	f.run(t, "scontrol", "write", "batch_script", "7").fails(t, core.ExitBadInput, "slurm-7.sh exists")
	if got := rowel(t, "scontrol", "show", "hostnames", "n[1-2],m").ok(t); got != "n1\nn2\nm\n" {
		t.Errorf("show hostnames printed %q", got)
	}
	if got := rowel(t, "scontrol", "show", "hostlist", "n1,n2").ok(t); got != "n[1-2]\n" {
		t.Errorf("show hostlist printed %q", got)
	}
	for request, want := range map[string]string{
		"notify 7": `"notify" is not supported`, "show burst": `there are show job`, "write x 7": "there is write batch_script", "update JobId=7 Shared=1": "of a job there are",
		"update State=DRAIN": "JobId=NUMBER, NodeName=NAMES or PartitionName", "update NodeName=n1 State=DOWN": "of a node there are", "update x": "is not KEY=VALUE",
	} {
		rowel(t, append([]string{"scontrol"}, strings.Fields(request)...)...).fails(t, 64, want)
	}
}

func TestSlurmLinksMakeTheNamesOfSlurm(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	rowel(t, "slurm-links", dir).ok(t)
	rowel(t, "slurm-links", dir).ok(t) // they are there
	for _, name := range strings.Fields("sbatch srun salloc squeue sinfo scancel scontrol sacct sstat sprio sshare") {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
		if words := slurmcmd.ExpandProgramName([]string{filepath.Join(dir, name), "-x"}); newApp(nil).Command(words[1]) == nil || words[2] != "-x" {
			t.Errorf("%s is %q", name, words)
		}
	}
	if err := os.Remove(filepath.Join(dir, "squeue")); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(dir, "squeue"), "Slurm's own")
	rowel(t, "slurm-links", dir).fails(t, core.ExitCannotOpen, "squeue exists and is no link to")
}
