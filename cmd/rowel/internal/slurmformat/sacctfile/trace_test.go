package sacctfile

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

func read(t *testing.T, text string) *simulation.Trace {
	t.Helper()
	if !Recognize([]byte(text)) {
		t.Errorf("not recognized: %q", text)
	}
	history, err := Read(strings.NewReader(text), Site{})
	if err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	return history.Rebuild(nil).Sizes()
}

// testdata/sacct.txt is from "sacct -p" of Slurm 22.05.8.
func TestReadsSlurmsOutput(t *testing.T) {
	text, err := os.ReadFile("testdata/sacct.txt")
	if err != nil {
		t.Fatal(err)
	}
	element := simulation.Job{
		Run: time.Second, Limit: 24 * time.Hour, Nodes: 2, Tasks: 2, CPUsPerTask: 1, MemoryMiB: 200, Gres: "gpu:2",
		User: "root", Account: "root",
	}
	want := &simulation.Trace{LeftOut: 3, Jobs: []simulation.Job{{
		Run: 3 * time.Second, Limit: 5 * time.Minute, Nodes: 1, Tasks: 2, CPUsPerTask: 1, MemoryMiB: 1024,
		User: "root", Account: "root",
	}, element, element, element}}
	for name, text := range map[string]string{
		"-p":         string(text),
		"-P":         strings.ReplaceAll(string(text), "|\n", "\n"),
		"CRLF":       strings.ReplaceAll(string(text), "\n", "\r\n"),
		"lower case": strings.ToLower(string(text)),
		"title":      "$ sacct -p | tee jobs\n\n" + string(text),
	} {
		if diff := cmp.Diff(want, read(t, text)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	if twice := read(t, string(text)+string(text)); len(twice.Jobs) != len(want.Jobs) {
		t.Errorf("two joined copies have %d jobs, want %d", len(twice.Jobs), len(want.Jobs))
	}
}

func TestReadsEveryNotation(t *testing.T) {
	const base = "JobID|Submit|Elapsed|NCPUS|"
	for text, change := range map[string]func(*simulation.Job){
		"ncpus|elapsedraw|submit|jobidraw\n4|60|1767225600|7":                         nil,
		"JobID|Submit|Start|End|AllocCPUS\n7|2026-01-01 00:00:00|100|160|4":           nil,
		"JobID|Submit|Elapsed|ReqTRES\n7+1|2026-01-01T00:00:00+01:00|01:00.250|cpu=4": nil,
		base + "Timelimit\n7_3|9|00:01:00|4|Partition_Limit":                          nil,
		base + "Timelimit|ReqMem\n7|9|00:01:00|4|UNLIMITED|0?":                        nil,
		base + "TimelimitRaw\n7|9|00:01:00|4|90":                                      func(j *simulation.Job) { j.Limit = 90 * time.Minute },
		base + "Timelimit\n7|9|00:01:00|4|9999-00:00:00":                              func(j *simulation.Job) { j.Limit = core.MaxTimeLimit },
		base + "ReqMem\n7|9|00:01:00|4|1.50Gc":                                        func(j *simulation.Job) { j.MemPerCPU = 1536 },
		base + "ReqMem\n7|9|00:01:00|4|4000Mn":                                        func(j *simulation.Job) { j.MemoryMiB = 4000 },
		base + "ReqMem\n7|9|00:01:00|4|8G":                                            func(j *simulation.Job) { j.MemPerCPU = 2048 },
		base + "NNodes\n7|9|1-00:00:01|2K|1K": func(j *simulation.Job) {
			j.Run, j.Tasks, j.Nodes = 24*time.Hour+time.Second, 2048, 1024
		},
		base + "AllocTRES\n7|9|00:01:00|4|gres/gpu:a100=2,gres/gpu:v100=2,gres/gpumem=80G,mem=2T,node=2": func(j *simulation.Job) {
			j.Nodes, j.MemoryMiB, j.Gres = 2, 1<<20, "gpu:2"
		},
		base + "SubmitLine|User|UserCPU|WorkDir\n7|9|60|4|a|b|ann|00:00.002|/home": func(j *simulation.Job) { j.User = "ann" },
		"Constraints|JobID|JobName|User|Submit|Elapsed|NCPUS|Comment\na|b|7|x|y|z|ann|9|60|4|c|d": func(j *simulation.Job) {
			j.User = "ann"
		},
	} {
		want := simulation.Job{Run: time.Minute, Tasks: 4, CPUsPerTask: 1, User: "unknown"}
		if change != nil {
			change(&want)
		}
		if diff := cmp.Diff([]simulation.Job{want}, read(t, text).Jobs); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	}
}

func TestLeavesOutJobsThatDidNotRunToTheirEnd(t *testing.T) {
	trace := read(t, `JobID|Submit|Start|End|NCPUS|State
9|500|500|510|1|FAILED
1|100|None|150|1|CANCELLED by 1000
2|100|150|150|1|CANCELLED by 1000
3|100|150|Unknown|1|RUNNING
4_[1-9,11,13...]|100|Unknown|Unknown|1|PENDING
5|100|150|160|1|CANCELLED by 1000
`)
	if len(trace.Jobs) != 2 || trace.LeftOut != 4 || trace.Jobs[0].Submit != 0 || trace.Jobs[1].Submit != 400*time.Second {
		t.Errorf("got %+v, want jobs 5 and 9, and 4 left out", trace)
	}
}

func TestErrorsNameTheLineAndTheCause(t *testing.T) {
	const header = "JobID|Submit|Elapsed|NCPUS\n"
	for text, want := range map[string]string{
		"JobID|JobName|AllocCPUS\n1|a|1": "line 1: missing columns: Submit, Elapsed (or Start and End); " +
			"give the header these names, or create the trace with: sacct -a -X -P",
		"JobID    JobName\n-----    ------": "line 2: missing columns",
		"JobID JobName":                     "no header with the column JobID",
		header:                              "no finished job",
		header + "1|Ystday 10:00|60|1":      `line 2: invalid Submit "Ystday 10:00"`,
		header + "1|9|soon|1":               `line 2: invalid Elapsed "soon"`,
		header + "1|9|60|NaN":               `line 2: invalid NCPUS "NaN"`,
		header + "1|9|60|1\n2|9\n3|9|60|1":  "line 3: the row has 2 columns, and the header 4",
		header + "1|9|60|1|2":               "line 2: the row has 5 columns",
		"J\x00o\x00":                        "NUL byte",
		"JobName|User|Comment|" + header + "a|b|c|d|1|9|60|1": "line 2: ambiguous row",
	} {
		if _, err := Read(strings.NewReader(text), Site{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("JobID|JobName|User|Submit|Start|End|Timelimit|NNodes|ReqMem|AllocTRES|State\n" +
		"1|a|b|ann|2026-01-01T00:00:00|100|160|1-00:00:00|2|4Gc|cpu=4,gres/gpu=2,gres/gpu:t4=2,mem=1G|COMPLETED\n")
	f.Fuzz(func(t *testing.T, text string) {
		history, err := Read(strings.NewReader(text), Site{})
		if err != nil {
			return
		}
		for _, j := range history.Rebuild(nil).Sizes().Jobs {
			spec := core.JobSpec{
				Name: "trace", User: j.User, Account: j.Account, Nodes: max(j.Nodes, 1), Tasks: j.Tasks, TimeLimit: j.Limit,
				CPUsPerTask: j.CPUsPerTask, MemoryMiB: j.MemoryMiB, MemPerCPU: j.MemPerCPU, Gres: j.Gres,
			}
			if err := spec.Validate(); err != nil || j.Submit < 0 || j.Run < 0 {
				t.Errorf("%+v cannot be simulated: %v", j, err)
			}
		}
	})
}
