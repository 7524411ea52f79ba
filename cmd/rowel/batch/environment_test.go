package batch

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// passedOn returns the variables that a job gets from a submission with these options,
// without those that say where it came from.
func passedOn(t *testing.T, environment []string, options ...string) (variables, notes []string) {
	t.Helper()
	r := apply(t, options...)
	variables, notes, err := r.environment(Submitter{Directory: "/home/alice", Host: "login1", Environment: environment})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(variables, func(v string) bool { return strings.HasPrefix(v, "SLURM_SUBMIT_") }), notes
}

func TestExportChoosesVariablesAsSbatchDoes(t *testing.T) {
	environment := []string{"PATH=/bin", "HOME=/root", "A=1", "B=x=y", "=C:=odd", "EMPTY="}
	for export, want := range map[string][]string{
		"ALL":         {"A=1", "B=x=y", "EMPTY=", "HOME=/root", "PATH=/bin"},
		"NONE":        nil, // the job's login sets PATH and HOME
		"B,MISSING":   {"B=x=y"},
		"A=2,C=3":     {"A=2", "C=3"},
		"ALL,A=2":     {"A=2", "B=x=y", "EMPTY=", "HOME=/root", "PATH=/bin"},
		"PATH=/opt":   {"PATH=/opt"},
		`A="1,2",B`:   {`A="1,2"`, "B=x=y"},
		`A="open,B=1`: {`A="open,B=1`},
	} {
		got, notes := passedOn(t, environment, "--export="+export)
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" || len(notes) > 0 {
			t.Errorf("--export=%s: %s, notes %q", export, diff, notes)
		}
	}
}

func TestStepsKnowTheirJob(t *testing.T) {
	environment := []string{"SLURM_NTASKS=4", "ROWEL_NTASKS=4", "A=1"}
	r := NewStep(testNow, environment)
	if err := r.try("--export=NONE"); err != nil {
		t.Fatal(err)
	}
	got, _, err := r.environment(Submitter{Environment: environment})
	if diff := cmp.Diff([]string{"ROWEL_NTASKS=4", "SLURM_NTASKS=4"}, got); diff != "" || err != nil || r.tasks != 4 {
		t.Errorf("%d tasks, %v: %s", r.tasks, err, diff)
	}
}

func TestExportRefusesAMalformedList(t *testing.T) {
	for _, export := range []string{"", "A,,B", "=x", "A,NONE"} {
		if got, err := splitExport(export); err == nil {
			t.Errorf("--export=%q gave %q, want an error", export, got)
		}
	}
}

func TestVariablesThatAreNotTextAreLeftOutAndTold(t *testing.T) {
	got, notes := passedOn(t, []string{"GOOD=1", "BAD=\xff"})
	if diff := cmp.Diff([]string{"GOOD=1"}, got); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{`environment variable "BAD" is not valid UTF-8: the job runs without it`}, notes); diff != "" {
		t.Error(diff)
	}
}

func TestANamedVariableThatIsNotTextIsRefused(t *testing.T) {
	for export, refused := range map[string]bool{"BAD": true, "ALL,BAD": true, "ALL,NEW=\xff": true, "ALL,NEW=1": false} {
		_, _, err := apply(t, "--export="+export).environment(Submitter{Environment: []string{"BAD=\xff"}})
		if (err != nil) != refused {
			t.Errorf("--export=%q: %v", export, err)
		}
	}
}

func TestAnExportFileReplacesTheEnvironment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "variables")
	if err := os.WriteFile(file, []byte("A=two\nlines\x00B=2\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	got, _ := passedOn(t, []string{"A=1", "C=3"}, "--export-file="+file)
	if diff := cmp.Diff([]string{"A=two\nlines", "B=2"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAJobSubmittedByAJobDoesNotInheritItsDescription(t *testing.T) {
	got, _ := passedOn(t, []string{"SLURM_NTASKS=4", "ROWEL_NTASKS=4", "SLURM_CPU_BIND=cores", "ROWEL_ADDR=unix:/x"})
	if diff := cmp.Diff([]string{"ROWEL_ADDR=unix:/x", "SLURM_CPU_BIND=cores"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestRequeueIsAFlagInTheEnvironmentExceptForExpedite(t *testing.T) {
	for value, want := range map[string]string{"1": "on", "yes": "on", "": "on", "Expedite": "Expedite", "0": "", "false": ""} {
		settings, err := Variables([]string{"SBATCH_REQUEUE=" + value})
		if got := append(settings, Setting{})[0].Value; err != nil || got != want {
			t.Errorf("%q gives %q, %v", value, got, err)
		}
	}
}

func TestVariablesGiveOptions(t *testing.T) {
	settings, err := Variables([]string{
		"SBATCH_PARTITION=main", "SBATCH_TIMELIMIT=5", "SBATCH_WAIT=", "SBATCH_REQUEUE=no", "SBATCH_NO_REQUEUE=0", "SBATCH_USE_MIN_NODES=yes", "SBATCH_BOGUS=1",
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range settings {
		got = append(got, s.Option.Name+"="+s.Value)
	}
	if diff := cmp.Diff([]string{"use-min-nodes=yes", "partition=main", "time=5", "wait="}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAVariableOfARefusedOptionIsRefused(t *testing.T) {
	_, err := Variables([]string{"SBATCH_BB=1"})
	if err == nil || !strings.Contains(err.Error(), "SBATCH_BB: --bb is not supported") {
		t.Errorf("got %v", err)
	}
}

// apply returns the request that options ask for, also those that the cluster does not
// act on yet.
func apply(t *testing.T, words ...string) *Request {
	t.Helper()
	r := New(testNow)
	if err := r.try(words...); err != nil {
		t.Fatalf("%q: %v", words, err)
	}
	return r
}

func (r *Request) try(words ...string) error {
	options := Options()
	for i := range options {
		if options[i].set != nil {
			options[i].Lacks = ""
		}
	}
	settings, err := Site(nil).match(words)
	if err != nil {
		return err
	}
	return r.Apply(settings)
}

var testNow = time.Date(2026, 12, 17, 6, 30, 23, 0, time.UTC)

func TestPropagateChoosesSoftLimits(t *testing.T) {
	limits := []string{"SLURM_UMASK=0022", "SLURM_RLIMIT_CORE=0", "SLURM_RLIMIT_STACK=8", "SLURM_RLIMIT_NOFILE=1024"}
	for option, want := range map[string][]string{
		"--quiet":                {"CORE", "STACK"},
		"--propagate":            {"CORE", "NOFILE", "STACK"},
		"--propagate=nofile,CPU": {"NOFILE"},
		"--propagate=NONE":       {},
	} {
		got := []string{}
		passed := map[string]string{}
		apply(t, option).passLimits(passed, limits)
		delete(passed, "ROWEL_RLIMITS")
		for name := range passed {
			if limit, ok := strings.CutPrefix(name, "SLURM_RLIMIT_"); ok {
				got = append(got, limit)
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", option, diff)
		}
	}
}
