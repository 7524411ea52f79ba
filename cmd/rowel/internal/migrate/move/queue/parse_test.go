package queue

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/submitline"
	"github.com/rowelhq/rowel/core"
)

func recordOf(values map[string]string) *record {
	r := &record{indices: []uint32{0}}
	for _, column := range columns {
		r.values = append(r.values, values[column])
	}
	return r
}

func TestSubmitLine(t *testing.T) {
	known := map[string]string{"job-name": "a -n 2", "wrap": "ls -l; s.sh"}
	for _, test := range [][3]string{
		{"sbatch -Hn4 --mem 1G s.sh -x 2", "/w/s.sh -x 2", `hold= ntasks=4 mem=1G "/w/s.sh" ["-x" "2"]`},
		{"/usr/bin/sbatch --nice s.sh a ", "/w/s.sh", `nice=100 "/w/s.sh" ["a" ""]`},
		{"sbatch -J a -n 2 -o my file.txt ./s.sh", "/w/./s.sh", `job-name=a -n 2 output=my file.txt "/w/./s.sh" []`},
		{"sbatch --wrap=ls -l; s.sh --signal USR1", "", `wrap=ls -l; s.sh signal=USR1 "" []`},
		{"sbatch -n1 : -n2 -- /my dir/s.sh b", "/my dir/s.sh", `ntasks=1 : ntasks=2 "/my dir/s.sh" ["b"]`},
		{"sbatch --comment=  s.sh", "/w/s.sh", `comment=  "/w/s.sh" []`},
		{"sbatch --spank-thing s.sh", "/w/s.sh", "error"},
		{"sbatch --reboot s.sh", "/w/s.sh", "error"},
		{"sbatch -n 1 other.sh", "/w/s.sh", "error"},
		{"srun a", "a", "error"},
	} {
		c, err := submitline.Parse(test[0], test[1], known, nil, nil)
		var parts []string
		for _, settings := range c.Components {
			text := ""
			for _, s := range settings {
				text += s.Option.Name + "=" + s.Value + " "
			}
			parts = append(parts, text)
		}
		if got := fmt.Sprintf("%s%q %q", strings.Join(parts, ": "), c.Script, c.Arguments); (err != nil) != (test[2] == "error") || err == nil && got != test[2] {
			t.Errorf("%s: got %s, %v", test[0], got, err)
		}
	}
}

// The job was submitted with the options of its line, and then changed with scontrol update.
func TestSlurmsPresentValuesWin(t *testing.T) {
	text, err := os.ReadFile("testdata/show-job.txt")
	if err != nil {
		t.Fatal(err)
	}
	r := recordOf(map[string]string{
		"ArrayTaskID": "N/A", "JobID": "1", "UserID": "2001", "UserName": "ann", "Name": "x Nice=9", "BatchFlag": "1", "PriorityLong": "7",
		"WorkDir": "/w", "Command": "/w/s.sh one", "StdOut": "/w/o %j", "StdErr": "/w/o %j", "StdIn": "/dev/null",
		"Dependency": "afterok:5_*(failed)?after:6+5(unfulfilled)",
	})
	c := converter{details: map[core.JobID]details{1: parseDetails(string(text), r)}, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	c.script = "#!/bin/sh\n#SBATCH --signal=B:USR1@30 -t 5 --priority=900\n"
	c.stored = stored{2001, "sbatch -N1-2 --mem=1G --open-mode=append --begin=now+1 --gpus-per-node=1 s.sh one", []string{"SLURM_UMASK=0077"}}
	a, _, err := c.convert([]*record{r})
	if err != nil {
		t.Fatal(err)
	}
	want := core.JobSpec{
		Name: "x Nice=9", User: "ann", UID: 2001, Partition: "down", Account: "lab", QOS: "normal", Nodes: 1, MaxNodes: 2, Tasks: 1,
		CPUsPerTask: 2, MemPerCPU: 1536, Gres: "gpu:2", TimeLimit: 26 * time.Hour, Nice: 5, Requeue: true, WorkDir: "/w", Output: "/w/o %j",
		Origin: &core.Origin{Command: "/w/s.sh"},
		Terms: &core.Terms{
			Exclude: "n0", Begin: time.Date(2026, 12, 29, 16, 23, 6, 0, time.UTC), Signal: 10, Notice: 30 * time.Second, ToScript: true,
			MailOn: "END,FAIL", MailTo: "a@b", Append: true, ExclusiveUser: true,
			Dependencies: []core.Dependency{{Kind: core.After, On: core.JobRef{ID: 6}, Delay: 5 * time.Minute}},
		},
	}
	if diff := cmp.Diff(want, a.Parts[0].Spec); diff != "" {
		t.Error(diff)
	}
	if p := a.Parts[0].Payload; !slices.Equal(p.Argv, []string{"one"}) || !slices.Contains(p.Environment, "SLURM_UMASK=0077") {
		t.Errorf("%+v", p)
	}
}

func TestOnlyChangedCountsBecomeOptions(t *testing.T) {
	original := &core.Submission{Spec: core.JobSpec{Nodes: 1, MaxNodes: 2, Tasks: 2, CPUsPerTask: 1}, Options: []string{"ntasks"}}
	for want, d := range map[string]details{
		"":                                  {"NumNodes": "2", "NumTasks": "2", "TRES": "cpu=2,node=1"},
		"nodes=2-4 use-min-nodes= ntasks=4": {"NumNodes": "2", "NumTasks": "4", "TRES": "cpu=4,node=2"},
		"nodes=1-1 mincpus=4":               {"NumNodes": "1-1", "NumTasks": "2", "ReqTRES": "cpu=4,node=1"},
	} {
		var s settings
		if s.addCounts(d, original); strings.Join(s, " ") != want {
			t.Errorf("%v: got %q", d, s)
		}
	}
}

func FuzzParsers(f *testing.F) {
	f.Add("sbatch -Hn4 -J a b --mem 1G : -- s.sh x", "/w/s.sh x")
	f.Add(" JobName=a\n   MinMemoryCPU=1.5G NumNodes=1-2\n   StdOut=\n", "a")
	f.Add("1_[2-3%1]", "afterok:1(failed)?singleton")
	f.Fuzz(func(t *testing.T, text, other string) {
		r := recordOf(map[string]string{"Name": other, "Dependency": other, "admin_comment": text})
		_, _ = submitline.Parse(text, other, map[string]string{"job-name": other}, []string{other}, nil)
		_, _ = presentSettings(r, parseDetails(text, r), &core.Submission{}, time.Time{})
		_ = slurmlive.ReadRows(strings.NewReader(text), 3, "x", func([]string) error { return nil })
		_, _ = rowID([]string{text})
		r.awaited()
		parseEnvironment(text)
		m := mark{cluster: "c", held: core.HeldByUser, ageFrom: 5, priority: 3, comment: text}
		if got := recordOf(map[string]string{"admin_comment": m.String()}).mark(); got != m {
			t.Errorf("%+v came back as %+v", m, got)
		}
	})
}

// Slurm 24.11 can print one task for each GPU while the job is pending.
func TestEstimatedTasksAreNoUpdate(t *testing.T) {
	c := plainConverter("NumNodes=1-1 NumTasks=2 ReqTRES=cpu=2,node=1,gres/gpu=2 TresPerJob=gres/gpu:2")
	c.stored.line = "sbatch --gpus=2 --ntasks-per-gpu=2 s.sh"
	a, _, err := c.convert([]*record{plainRecord()})
	if err != nil || a.Parts[0].Spec.Tasks != 4 {
		t.Errorf("%+v, %v", a.Parts, err)
	}
}

func TestEnvironment(t *testing.T) {
	want := []string{"A=1\n two\n", "BASH_FUNC_f%%=() {  a=1;\nb=2\n}", "B=x=y", "SLURM_UMASK=0077"}
	if diff := cmp.Diff(want, parseEnvironment(strings.Join(want, "\n")+"\n\n")); diff != "" || parseEnvironment("NONE\n\n") != nil {
		t.Error(diff)
	}
}

func TestEndsOfExportedFunctions(t *testing.T) {
	for text, want := range map[string]int{
		"BASH_FUNC_f%%=() { a; }\nB=1": 2, "BASH_FUNC_f%%=() { a\n} >log\nB=1": 2, "BASH_FUNC_f%%=() { a\nSLURM_RLIMIT_CPU=1\nB=1": 2,
	} {
		expect(t, text, len(parseEnvironment(text)), want)
	}
}
