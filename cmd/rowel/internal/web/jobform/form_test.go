package jobform

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

var (
	ada = client.Identity{User: "ada", UID: 1000, GID: 1000}
	now = time.Unix(2e9, 0)
)

func build(t *testing.T, f Form) []core.Submission {
	t.Helper()
	job, err := f.Build(ada, now)
	if err != nil {
		t.Fatal(err)
	}
	return job.Components
}

func records(submissions []core.Submission) (jobs []*core.Job) {
	for i := range submissions {
		jobs = append(jobs, &core.Job{ID: core.JobID(7 + i), Spec: new(submissions[i].Spec)})
	}
	return jobs
}

func TestAJobGetsNothingFromThisProcess(t *testing.T) {
	here := t.TempDir()
	t.Chdir(here)
	t.Setenv("SBATCH_PARTITION", "of-the-server")
	t.Setenv("SECRET", "of-the-server")
	if err := os.WriteFile("ubuntu", []byte("of-the-server"), 0o600); err != nil {
		t.Fatal(err)
	}
	job := build(t, Form{Script: "#!/bin/sh\n#SBATCH --container-save=a.sqsh\n", Options: "--container-image=ubuntu", Directory: "/w"})[0]
	variables := strings.Join(job.Payload.Environment, " ")
	for _, want := range []string{"=/w/a.sqsh", "=docker://ubuntu", "ROWEL_GET_USER_ENV="} {
		if !strings.Contains(variables, want) || strings.Contains(variables, "of-the-server") || job.Spec.Partition != "" {
			t.Errorf("want %s: partition %q, variables %s", want, job.Spec.Partition, variables)
		}
	}
	file := filepath.Join(here, "ubuntu")
	for _, option := range []string{"-F ubuntu", "-w " + file, "-x ./ubuntu", "--export-file=" + file, "--export-file=3", "--uid=0", "--gid=0"} {
		for _, f := range []Form{{Script: "#!/bin/sh\n#SBATCH " + option}, {Script: "#!/bin/sh\n", Options: option}} {
			f.Directory = here
			if _, err := f.Build(client.Identity{User: "root"}, now); core.KindOf(err) != core.Invalid {
				t.Errorf("%+v: got %v", f, err)
			}
		}
	}
}

func TestAnUneditedFormSubmitsTheSameJob(t *testing.T) {
	for _, f := range []Form{
		{Script: "#!/bin/sh\n#SBATCH --mem=1G -D sub\n", Options: "-n4 -J 'a b' --export=ALL,LR=0.1 --exclusive", Arguments: `1 "it's" ''`},
		{Script: "#!/bin/sh\n#SBATCH -n2\n#SBATCH hetjob\n#SBATCH -G1\n", Options: "-A lab"},
		{Script: "#!/bin/sh\n", Options: "-p a --container-image=a.sif --container-mounts=/a : -p b -c2"},
		{Script: "#!/bin/sh\n", Options: "-a 1-9%2 -t 90 --gres=gpu:2 --mem-per-cpu=2G -o a.log -C fast"},
	} {
		f.Directory, f.Environment = "/w", []string{"PATH=/conda/bin"}
		first := build(t, f)
		again := build(t, NewSource(records(first), first[0].Payload).Form(ada, now))
		if diff := cmp.Diff(first, again, cmp.AllowUnexported(core.IndexSet{})); diff != "" {
			t.Errorf("%s: %s", f.Options, diff)
		}

		// Of a job in the history that has no command line, only the records and the script remain.
		old := records(first)
		for _, job := range old {
			job.Spec.Origin = nil
		}
		for i, job := range build(t, NewSource(old, core.Payload{Script: first[0].Payload.Script}).Form(ada, now)) {
			job.Spec.Origin = nil
			if diff := cmp.Diff(*old[i].Spec, job.Spec, cmp.AllowUnexported(core.IndexSet{})); diff != "" {
				t.Errorf("%s, from the record: %s", f.Options, diff)
			}
		}
	}
}

func TestARerunDropsTheDependenciesThatWereMet(t *testing.T) {
	for _, c := range []struct {
		directive, options, want string
		attempt                  uint32
	}{
		{options: "-d afterok:1", attempt: 1},
		{options: "-d afterok:1 : -n2", attempt: 1},
		{directive: "#SBATCH -d afterok:1", attempt: 1},
		{options: "-d afterok:1?singleton", attempt: 1},
		{options: "-d afterok:1,singleton", attempt: 1, want: "singleton"},
		{options: "-d afterok:1", want: "afterok:1"},
	} {
		first := build(t, Form{Script: "#!/bin/sh\n" + c.directive, Options: c.options, Directory: "/w"})
		jobs := records(first)
		jobs[0].Attempt = c.attempt
		for _, again := range build(t, NewSource(jobs, first[0].Payload).Form(ada, now)) {
			if got := again.Spec.On().DependencyText(); got != c.want {
				t.Errorf("%+v: got %q", c, got)
			}
		}
	}
}

func TestARerunHasTheNameThatItsOwnerChose(t *testing.T) {
	first := build(t, Form{Script: "#!/bin/sh\n", Name: "mine", Options: "-o %x.log", Directory: "/w"})
	for _, line := range []string{first[0].Spec.From().Line, ""} {
		jobs := records(first)
		jobs[0].Spec.Name, jobs[0].Spec.Origin = "theirs", &core.Origin{Line: line, LaunchName: "mine"}
		if got := build(t, NewSource(jobs, first[0].Payload).Form(ada, now))[0].Spec.Name; got != "mine" {
			t.Errorf("with the command line %q, the name is %q", line, got)
		}
	}
}

func TestRemovingAnOptionRemovesItsVariables(t *testing.T) {
	first := build(t, Form{Script: "#!/bin/sh\n", Options: "-n4 --container-image=/a.sif", Directory: "/w", Environment: []string{"A=1"}})
	form := NewSource(records(first), first[0].Payload).Form(ada, now)
	form.Options = ""
	if got := build(t, form)[0].Payload.Environment; !slices.Equal(got, []string{"A=1", "SLURM_SUBMIT_DIR=/w", "SLURM_SUBMIT_HOST="}) {
		t.Errorf("got %q", got)
	}
}

func TestTheCommandLineReplacesALostPayload(t *testing.T) {
	for line, want := range map[string]Form{
		"sbatch --hold --wrap='echo a'": {Script: "#!/bin/sh\necho a\n", Options: "--hold"},
		"sbatch -- make 'a b'":          {Script: "#!/bin/sh\nexec make 'a b'\n"},
		"sbatch --ntasks=2 /run.sh -x":  {Options: "--ntasks=2", Arguments: "-x"},
	} {
		job := &core.Job{Spec: &core.JobSpec{Origin: &core.Origin{Line: line}}}
		if diff := cmp.Diff(want, NewSource([]*core.Job{job}, core.Payload{}).Form(ada, now)); diff != "" {
			t.Errorf("%s: %s", line, diff)
		}
	}
}

func TestElementsRunExactlyTheirIndices(t *testing.T) {
	first := build(t, Form{Script: "#!/bin/sh\n#SBATCH --hold -d afterok:3\n", Options: "-a 0-9999%4 -t 5", Directory: "/w"})
	want := []uint32{0, 1, 2}
	for i := uint32(5); i < 5000; i += 2 {
		want = append(want, i)
	}
	arrays, err := NewSource(records(first), first[0].Payload).Elements(want, ada, now)
	var got []uint32
	for _, a := range arrays {
		got = slices.AppendSeq(got, a.Spec.Array.Indices.All())
		if s := a.Spec; s.Hold || s.On().Dependencies != nil || s.TimeLimit != 5*time.Minute || s.Array.MaxAtOnce != 4 {
			t.Errorf("got %+v", s)
		}
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %d indices, want %d: %v", len(got), len(want), err)
	}
}

func FuzzSplitEnvironment(f *testing.F) {
	const function = "BASH_FUNC_module%%=() {  local a=1;\n b=2\n}"
	if got := SplitEnvironment([]byte("A=\n" + function + "\nZ=1\n")); !slices.Equal(got, []string{"A=", function, "Z=1"}) {
		f.Errorf("got %q", got)
	}
	f.Add(function)
	f.Add("\n\nA=1\n")
	f.Fuzz(func(t *testing.T, text string) {
		if got := strings.Join(SplitEnvironment([]byte(text+"\n")), "\n"); got != text {
			t.Errorf("%q became %q", text, got)
		}
	})
}
