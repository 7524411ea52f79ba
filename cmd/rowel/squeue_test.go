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
