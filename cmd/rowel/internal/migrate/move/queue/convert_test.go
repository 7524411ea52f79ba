package queue

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// plainRecord is a pending job of ann with the script /w/s.sh, and these other columns.
func plainRecord(changed ...string) *record {
	values := map[string]string{
		"ArrayTaskID": "N/A", "JobID": "1", "ArrayJobID": "1", "UserID": "2001", "UserName": "ann", "Name": "a", "BatchFlag": "1",
		"PriorityLong": "7", "WorkDir": "/w", "Command": "/w/s.sh", "StdIn": "/dev/null", "State": "PENDING",
	}
	for pair := range slices.Chunk(changed, 2) {
		values[pair[0]] = pair[1]
	}
	r := recordOf(values)
	r.indices = []uint32{uint32(number(values["ArrayTaskID"]))}
	return r
}

func plainConverter(slurm string) *converter {
	d := shown("TimeLimit=00:10:00 Nice=0 OverSubscribe=OK " + slurm)
	return &converter{
		source:  source{stored{2001, "sbatch s.sh", []string{"A=1"}}, "#!/bin/sh\n", nil},
		details: map[core.JobID]details{1: d, 2: maps.Clone(d)}, now: time.Now(),
	}
}

func TestWhatKeepsAJobFromBeingConverted(t *testing.T) {
	type change = func(*converter)
	line := func(text string) change { return func(c *converter) { c.stored.line = text } }
	bare := func(c *converter) { c.environment = nil }
	counting := func(c *converter) { c.stored.line, c.script = "sbatch s.sh a b", "#!/bin/sh\nshift" }
	assuming := func(what string) change { return func(c *converter) { c.assume = []string{what} } }
	for rule, c := range map[string]struct {
		record  *record
		changes []change
		want    []string // of the error, or else of the job's variables
	}{
		"nothing":                 {plainRecord(), nil, []string{"A=1", "!GET_USER_ENV", "!RESTART_COUNT"}},
		"it is interactive":       {plainRecord("BatchFlag", "0"), nil, []string{"salloc or srun"}},
		"Slurm has dropped it":    {plainRecord("JobID", "3"), nil, []string{errChanged.Error()}},
		"its script is unknown":   {plainRecord(), []change{func(c *converter) { c.script = "" }}, []string{"as root"}},
		"the record is another's": {plainRecord("UserID", "2002"), nil, []string{errNoSubmitLine.Error()}},
		"an invalid directive":    {plainRecord(), []change{func(c *converter) { c.script += "#SBATCH --nonsense\n" }}, []string{"script: "}},
		"an invalid value":        {plainRecord(), []change{line("sbatch -n x s.sh")}, []string{"--ntasks"}},
		"one that Slurm replaces": {plainRecord(), []change{line("sbatch --begin=nonsense s.sh")}, []string{"A=1"}},
		"a cron job":              {plainRecord(), []change{func(c *converter) { c.details[1]["CronJob"] = "Yes" }}, []string{"scrontab"}},
		"a failed dependency":     {plainRecord("Dependency", "afterok:5(failed)"), nil, []string{errNeverSatisfied.Error()}},
		"no environment":          {plainRecord(), []change{bare}, []string{errNoEnvironment.Error()}},
		"it has asked for none":   {plainRecord(), []change{bare, line("sbatch --export=none s.sh")}, []string{"GET_USER_ENV"}},
		"the login's is assumed": {
			plainRecord(), []change{bare, assuming(assumeLoginEnvironment), line("sbatch --export=ALL,B=2 s.sh")}, []string{"B=2", "GET_USER_ENV"},
		},
		"Slurm has asked for the login's": {
			plainRecord(), []change{func(c *converter) { c.environment = []string{"SLURM_GET_USER_ENV=1"} }}, []string{"ROWEL_GET_USER_ENV"},
		},
		"uncertain arguments":  {plainRecord(), []change{counting}, []string{errArguments.Error()}},
		"they may be split":    {plainRecord(), []change{counting, assuming(assumeSplitArguments)}, []string{"A=1"}},
		"it has been requeued": {plainRecord(), []change{func(c *converter) { c.details[1]["Restarts"] = "2" }}, []string{"SLURM_RESTART_COUNT=2"}},
		"its directory":        {plainRecord(), []change{func(c *converter) { c.environment = []string{"SLURM_SUBMIT_DIR=/from"} }}, []string{"!SUBMIT_DIR=/w"}},
	} {
		converter := plainConverter("")
		for _, change := range c.changes {
			change(converter)
		}
		a, _, err := converter.convert([]*record{c.record})
		if err != nil {
			says(t, rule, err, c.want...)
		} else {
			says(t, rule, a.Parts[0].Payload.Environment, c.want...)
			expect(t, rule+": no age", a.AgeFrom.IsZero(), true)
		}
	}
}

func TestPriorityMovesOnlyIfSlurmHasAcceptedIt(t *testing.T) {
	for given, want := range map[string]uint32{"7": 7, "900": 0} {
		c := plainConverter("")
		c.stored.line = "sbatch --priority=" + given + " s.sh"
		a, _, err := c.convert([]*record{plainRecord()})
		expect(t, given, err == nil && a.Parts[0].Spec.On().Priority == want, true)
	}
}

func TestArrayKeepsItsIndicesAndThrottle(t *testing.T) {
	for slurm, want := range map[string]string{"": "1-4", "ArrayTaskThrottle=2": "1-4%2"} {
		c := plainConverter(slurm)
		c.stored.line = "sbatch --array=1-4 s.sh"
		a, _, err := c.convert([]*record{plainRecord("ArrayTaskID", "3")})
		if err != nil {
			t.Fatal(err)
		}
		expect(t, slurm, fmt.Sprint(a.Parts[0].Spec.Array.Description, " ", a.Job.Moved), want+" 3")
	}
	expect(t, "steps", indexSet([]uint32{1, 3, 5, 6, 9}, true).String(), "1-5:2,6,9")
	expect(t, "no steps for scontrol", indexSet([]uint32{1, 3, 5, 6, 9}, false).String(), "1,3,5-6,9")
	expect(t, "no step for two", indexSet([]uint32{1, 3, 4, 5}, true).String(), "1,3-5")
}

func TestHeterogeneousJobIsHeldIfAComponentIs(t *testing.T) {
	c := plainConverter("")
	c.stored.line = "sbatch -n1 : -n1 s.sh"
	a, _, err := c.convert([]*record{plainRecord("HetJobID", "1"), plainRecord("HetJobID", "1", "JobID", "2", "PriorityLong", "0")})
	expect(t, "the hold", fmt.Sprint(len(a.Parts), a.Held == core.HeldByOperator, len(a.Holds), err), "2 true 0 <nil>")
}

func TestDependenciesThatCanStillBeMet(t *testing.T) {
	for _, c := range [][3]string{ // the array index, Slurm's text, and what is left
		{"N/A", "afterok:1(failed)?afterok:2(unfulfilled)", "afterok:2"},
		{"N/A", "afterok:1(failed)?afterok:2(failed)", "never"},
		{"N/A", "afterok:1(failed),afterok:2(unfulfilled)", "never"},
		{"N/A", "aftercorr:1(failed)", "never"},
		{"3", "aftercorr:1(failed)", "aftercorr:1"},
		{"3", "afterok:1(failed)", "never"},
	} {
		got, err := plainRecord("ArrayTaskID", c[0], "Dependency", c[1]).dependencies()
		if err == errNeverSatisfied {
			got = "never"
		}
		expect(t, c[1], got, c[2])
	}
	awaits := &core.Awaits{}
	for id := range core.JobID(2) {
		awaits.List = append(awaits.List, core.Awaited{Dependency: core.Dependency{Kind: core.AfterOK, On: core.JobRef{ID: id + 1}}})
	}
	for anyOf, separator := range map[bool]string{true: "?", false: ","} {
		job := &core.Job{Spec: &core.JobSpec{Terms: &core.Terms{AnyOf: anyOf}}, Awaits: awaits}
		expect(t, "on the way back", remainingDependencies(job), strings.Join([]string{"afterok:1", "afterok:2"}, separator))
	}
}

func TestSiteOptionsMove(t *testing.T) {
	c := plainConverter("")
	c.stored.line, c.script = "sbatch --uenv gnu -O x -n1 s.sh", "#!/bin/sh\n#SBATCH --nvmps\n"
	c.environment = []string{"_SLURM_SPANK_OPTION_site_uenv=gnu -O x"}
	if _, _, err := c.convert([]*record{plainRecord()}); err == nil {
		t.Error("an undeclared option moves")
	}
	c.site = func() ([]core.SiteOption, error) {
		return []core.SiteOption{{Name: "uenv", Value: "IMAGE"}, {Name: "nvmps"}}, nil
	}
	a, _, err := c.convert([]*record{plainRecord()})
	if err != nil {
		t.Fatal(err)
	}
	if hints := a.Parts[0].Spec.On().Hints; !slices.Contains(hints, "uenv=gnu -O x") || !slices.Contains(hints, "nvmps=1") {
		t.Errorf("the hints are %q", hints)
	}
}
