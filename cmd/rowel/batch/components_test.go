package batch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// submitComponents returns the submissions of a script's header.
func submitComponents(header string, environment ...string) ([]core.Submission, error) {
	script := []byte("#!/bin/sh\n" + header + "\n")
	directives, err := ComponentDirectives(script)
	if err != nil {
		return nil, err
	}
	var requests Components
	for _, settings := range directives {
		r := New(time.Now())
		if err := requests.Add(r); err != nil {
			return nil, err
		}
		if err := r.Apply(settings); err != nil {
			return nil, err
		}
	}
	by := Submitter{User: "ada", UID: 1000, Directory: "/home/ada", Environment: environment}
	jobs, _, err := requests.Submissions(core.Payload{Script: script}, "s", by)
	return jobs, err
}

func TestOptionsCarryOverToLaterComponents(t *testing.T) {
	jobs, err := submitComponents(`#SBATCH -J a -t 5 --mem=100 -N2 -c4 -p gpu --gres=gpu:1 --exclusive -A lab
#SBATCH HetJob -n3 -A art # a comment
#SBATCH packjob
#SBATCH --mem-per-cpu=10
#SBATCH hetjob`)
	if err != nil || len(jobs) != 4 {
		t.Fatalf("%d components, %v", len(jobs), err)
	}
	if err := core.ValidateComponents(jobs); err != nil {
		t.Error(err)
	}
	if s := jobs[1].Spec; s.Name != "a" || s.TimeLimit != 5*time.Minute || s.MemoryMiB != 100 || s.Account != "art" ||
		s.Nodes != 1 || s.Tasks != 3 || s.CPUsPerTask != 1 || s.Partition != "" || s.Gres != "" || s.Exclusive {
		t.Errorf("component 1 is %+v", s)
	}
	if s := jobs[2].Spec; s.MemoryMiB != 0 || s.MemPerCPU != 10 || s.Account != "art" || s.Tasks != 1 {
		t.Errorf("component 2 is %+v", s)
	}
	if s := jobs[3].Spec; s.MemoryMiB != 0 || s.MemPerCPU != 0 || s.Name != "a" {
		t.Errorf("component 3 is %+v", s)
	}
}

func TestOnlyAJobsOwnComponentsAreInItsVariables(t *testing.T) {
	outer := []string{"SLURM_HET_SIZE=3", "SLURM_PACK_SIZE=3", "SLURM_NTASKS_HET_GROUP_0=9", "ROWEL_IMPLIED_HET_GROUP_2=", "MY_HET_GROUP_0=1"}
	for header, want := range map[string][]string{
		"":                   {"MY_HET_GROUP_0=1"},
		"#SBATCH hetjob -n2": {"MY_HET_GROUP_0=1", "ROWEL_NTASKS_HET_GROUP_1=2", "SLURM_NTASKS_HET_GROUP_1=2"},
	} {
		jobs, err := submitComponents(header, outer...)
		if err != nil {
			t.Fatal(err)
		}
		got := slices.DeleteFunc(jobs[0].Payload.Environment, func(v string) bool {
			return !strings.Contains(v, "_HET_") && !strings.Contains(v, "_PACK_")
		})
		if !slices.Equal(got, want) {
			t.Errorf("%q has %q, want %q", header, got, want)
		}
	}
}

func TestInvalidComponentsAreRefused(t *testing.T) {
	for header, want := range map[string]string{
		"#SBATCH hetjob -a 1-2":                                "cannot be an array",
		"#SBATCH hetjob -N2 -G1":                               "component 1: 1 GPUs are too few",
		"#SBATCH -N1 : -N2":                                    `line 2: unexpected ":"`,
		strings.Repeat("#SBATCH hetjob\n", core.MaxComponents): "line 129: too many components",
	} {
		if _, err := submitComponents(header); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %s", header, err, want)
		}
	}
}

func FuzzComponentDirectives(f *testing.F) {
	f.Add("#SBATCH -n2 --mem=1\n#SBATCH hetjob --mem-per-gpu=1\n#SBATCH packjob")
	f.Fuzz(func(t *testing.T, header string) {
		if jobs, err := submitComponents(header); err == nil && core.ValidateComponents(jobs) != nil && !strings.Contains(header, "--") {
			t.Errorf("invalid components: %v", core.ValidateComponents(jobs))
		}
	})
}
