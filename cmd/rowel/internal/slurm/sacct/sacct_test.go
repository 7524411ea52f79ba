package sacct_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/clitest"
	"github.com/rowelhq/rowel/core"
)

func TestSacctPrintsFields(t *testing.T) {
	f := rowel.Accounted(t)
	f.WantOutput(t, "sacct -a", `JobID           JobName  Partition    Account  AllocCPUS      State ExitCode 
------------ ---------- ---------- ---------- ---------- ---------- -------- 
7                 train       main                     8    RUNNING      0:0 
7.batch           batch                                4    RUNNING      0:0 
20                a|b?c       main                     8 CANCELLED+     0:15 
20.batch          batch                                4  CANCELLED     0:15 
12_3              sweep       main                    64     FAILED      0:9 
12_3.batch        batch                               64  CANCELLED      0:9 
12_[4-7%2]        sweep       main                     0    PENDING      0:0 
`)
	for options, want := range map[string]string{
		"-P -j 12_3 -o jobid,state,elapsed":                   "12_3|FAILED|00:00:42\n12_3.batch|CANCELLED|00:00:42\n",
		"-X -j 7 --format=jobname%3,state%-9":                 "tr+ RUNNING   \n",
		"-X -j 20 -o uid,end%4":                               "1234567 " + clitest.Now.Local().Format("2006") + " \n",
		"-X -b -j 7":                                          "7               RUNNING      0:0 \n",
		"-P -j 7 -o ntasks,alloctres":                         "|billing=8,cpu=8,gres/gpu:a100=3,gres/gpu=3,mem=4G,node=2\n1|cpu=4,gres/gpu=1,mem=2G,node=1\n",
		"-P -j 12_5 -o allocnodes,alloctres,planned,resvcpur": "0||00:01:00|3840\n",
		"-P -j 12_5 --array -o jobid":                         "12_5\n",
		"-XP -j 20 -o jobname,comment,state":                  "a_b?c|x,y?|CANCELLED by 1234567\n",
		"-Xp -j 20 --delimiter=, -o jobname,comment":          "a|b?c,x_y?,\n",
		"-P -j 20 -o maxrss,reqmem,cluster":                   "|4G|rowel\n1048576K||rowel\n",
		"-P -j 20 -o maxrss,reqmem --units=T":                 "|0.00T\n0.00T|\n",
		"-P -j 20 -o maxrss,reqmem --noconvert":               "|4096M\n1073741824|\n",
		"-P -j 20.batch -o jobid,averss":                      "20.batch|1048576K\n",
		"-P -j 20.extern":                                     "",
		"-XP -j 7 -o stdout":                                  "slurm-%j.out\n",
		"-XP -j 7 -o stdout,stdin --expand-patterns":          "/home/alice/slurm-7.out|/dev/null\n",
		"-P -j 7 -T -S now-30minutes -E now-60 -o elapsed":    "00:29:00\n00:29:00\n",
		"-B -j 7,20":      "#!/bin/sh\n\nNONE\n",
		"--env-vars -j 7": "A=1\nB=2\n\n",
	} {
		f.WantOutput(t, "sacct -n "+options, want)
	}
	t.Setenv("SLURM_TIME_FORMAT", "%s")
	t.Setenv("SACCT_FORMAT", "end")
	f.WantOutput(t, "sacct -XP -j 7,20", fmt.Sprintf("End\nUnknown\n%d\n", clitest.Now.Unix()))
}

func TestSacctSelectsJobs(t *testing.T) {
	// The fake controller applies no filter, so these are the command's own.
	for options, want := range map[string]string{
		"-s R":                            "7 20",
		"-s F":                            "",
		"-s F -S now-1hour":               "",
		"-s F -S now-1hour -E now":        "13",
		"-s PD -S now-90minutes":          "7 20",
		"-s RESIZING":                     "",
		"-S now-3hours -E now-90minutes":  "7 20",
		"-j 7,12 -c":                      "13",
		"-j 7,12,20 -C nvme,ib -W key":    "7",
		"-j 7,12,20 -C nvme,ssd":          "",
		"-j 7,12,20 -I 9-1k -R resources": "12",
		"-j 7,12,20 -i 1 -F SchedMain":    "13",
		"-j 7,12,20 -k 60 -K 2:00:00":     "7 20",
		"-j 7,12,20 -u 1234567,bob":       "20 13 12",
		"-j 7,12,20 -g 101":               "",
	} {
		out := rowel.Accounted(t).Run(t, strings.Fields("sacct -anX -o jobidraw "+options)...).OK(t)
		if got := strings.Join(strings.Fields(out), " "); got != want {
			t.Errorf("sacct %s: got %q, want %q", options, got, want)
		}
	}
	f := rowel.Accounted(t)
	for options, wantStart := range map[string]bool{"-a": true, "-j 7": false} {
		f.Run(t, strings.Fields("sacct "+options)...).OK(t)
		if since := f.Asked.GetSince(); (since != nil) != wantStart {
			t.Errorf("sacct %s asks for jobs since %v", options, since)
		}
	}
}

func TestSacctRejectsInvalidOptions(t *testing.T) {
	for options, message := range map[string]string{
		"-o colour":           `sacct: error: Invalid field requested: "colour"`,
		"-o jobid%x":          "invalid width",
		"-j abc":              "Bad job/step specified",
		"-s blue":             "invalid job state",
		"--units=X":           "invalid unit",
		"-i 4-2":              "invalid range",
		"-k soon":             "--timelimit-min",
		"-S now -E now-1hour": "invalid time window",
		"-B":                  "require --jobs",
		"-f jobs.log":         "--file is not supported",
	} {
		rowel.Run(t, strings.Fields("sacct "+options)...).Fails(t, 1, message)
	}
	rowel.Accounted(t).Run(t, "sacct", "-M", "other").Fails(t, core.ExitFailure, `No cluster "other" known`)
}

func TestSacctPrintsJSON(t *testing.T) {
	rowel.Accounted(t).WantJSON(t, "sacct --json -j 20,12", map[string]any{
		"jobs.0.name": "a|b\nc", "jobs.0.state.current.0": "CANCELLED", "jobs.0.kill_request_user": "alice",
		"jobs.0.time.elapsed": 3605.0, "jobs.0.time.limit.number": 90.0, "jobs.0.exit_code.signal.name": "TERM",
		"jobs.0.steps.0.step.id": "20.batch", "jobs.0.steps.0.tres.requested.max.0.count": float64(1 << 30),
		"jobs.1.array.task_id.number": 3.0, "jobs.2.array.task": "4-7", "jobs.2.time.start": 0.0,
	})
}

// The command lines are those in the tools' sources.
func TestSacctAnswersTools(t *testing.T) {
	f := rowel.Accounted(t)
	for line, want := range map[string]string{
		// Snakemake's executor plugin
		"sacct -X --parsable2 --clusters all --noheader --format=JobIdRaw,State --starttime 2020-01-01T10:00 " +
			"--endtime now --name run": "7|RUNNING\n20|CANCELLED by 1234567\n13|FAILED\n12|PENDING\n",
		"sacct -j 20.0 --format=Reason --noheader": "",
		// submitit
		"sacct -o JobID,State,NodeList --parsable2 -j 7 -j 12": "JobID|State|NodeList\n7|RUNNING|n[1-2]\n7.batch|RUNNING|n1\n" +
			"12_3|FAILED|n1\n12_3.batch|CANCELLED|n1\n12_[4-7%2]|PENDING|None assigned\n",
		// Toil
		"sacct -n -j 7,13 --format JobIDRaw,State,ExitCode -P -S 1970-01-01": "7|RUNNING|0:0\n7.batch|RUNNING|0:0\n13|FAILED|0:9\n13.batch|CANCELLED|0:9\n",
		// Parsl
		"sacct -X --noheader --format=jobid,state%20 --job 7": "7                         RUNNING \n",
		// prometheus-slurm-exporter
		"sacct -a -X --format=Allocgres --state=RUNNING --noheader --parsable2": "gpu:a100:3\n\n", // job 20 ends at this moment
	} {
		f.WantOutput(t, line, want)
	}

	// AiiDA asks for every field, and requires as many values as titles.
	all := strings.Join(strings.Fields(rowel.Run(t, "sacct", "--helpformat").OK(t)), ",") + ","
	lines := strings.Split(f.Run(t, "sacct", "--format="+all, "--parsable", "--jobs=20").OK(t), "\n")
	titles, values := strings.Split(lines[0], "|"), strings.Split(lines[1], "|")
	if len(titles) != len(values) || values[slices.Index(titles, "State")] != "CANCELLED by 1234567" {
		t.Errorf("AiiDA reads %q", lines)
	}
	f.WantOutput(t, "sacct -o ALL -p -j 20", strings.Join(lines, "\n"))

	// Open OnDemand
	out := f.Run(t, "sacct", "-P", "--delimiter", "\x1f", "-n", "--units", "G", "--allocations", "-o",
		"User,Group,JobId,JobName,Elapsed,ReqMem,AllocCPUS,ReqCPUS,Timelimit,State,TotalCPU,MaxRSS,Partition,"+
			"Submit,Start,End,ReqTRES", "--state", "CA,CD", "-S", "2020-01-01", "-E", "now").OK(t)
	const want = "20 a|b?c 01:00:05 4G 8 8 01:30:00 CANCELLED by 1234567 02:00:00  main"
	if values := strings.Split(out, "\x1f"); len(values) != 17 || strings.Join(values[2:13], " ") != want {
		t.Errorf("Open OnDemand reads %q", values)
	}
}
