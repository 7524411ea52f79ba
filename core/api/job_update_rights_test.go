package api

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
	"github.com/rowelhq/rowel/core/internal/diagnose"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// A field that reaches a path, a program, or free text in the job's environment is the owner's. See docs/security.md.
const (
	ownersFields = "Output Error"
	labelFields  = "Name" // others change it, but not for the job's processes

	schedulingFields = `Comment Partition TimeLimit Nice Priority MaxAtOnce Account QOS Constraint NodeList Exclude Begin End
		Dependencies Reservation Requeue MailTo AdminComment MinTimeSeconds EvenShares Groups
		Size Nodes MaxNodes Tasks CPUs CPUsPerTask TasksPerNode CPUsPerNode MemoryMiB MemPerCPU Gres GresPerJob GresPerTask Licenses`
)

func TestEveryUpdatableFieldIsClassified(t *testing.T) {
	f := newFixture(t)
	preview := &state.UpdatePreview{Jobs: []core.Job{*f.job(f.pending())}}
	var update core.UpdateJobs
	for _, changes := range []any{&update.Changes, &update.Changes.Size} {
		for field, value := range reflect.ValueOf(changes).Elem().Fields() {
			in := func(list string) bool { return slices.Contains(strings.Fields(list), field.Name) }
			if !in(ownersFields) && !in(labelFields) && !in(schedulingFields) {
				t.Errorf("who may change %s? Classify it here and in limitToCaller", field.Name)
			}
			if value.Kind() == reflect.Pointer {
				value.Set(reflect.New(field.Type.Elem()))
			}
			limited, err := limitToCaller(asOperator, f.view(), update, preview)
			sameList(t, field.Name, []bool{err != nil, limited.KeepsLaunchName}, in(ownersFields), in(labelFields))
			value.SetZero()
		}
	}
}

func TestOnlyTheOwnerOrAnAdminChoosesAJobsFiles(t *testing.T) {
	for _, c := range []struct {
		caller identity
		code   core.Code
		file   string
	}{
		{caller: asAlice, file: "/new/second"},
		{caller: asAdmin, file: "/new/second"},
		{caller: asCarol, code: "job_files_denied", file: "/old/own"},
		{caller: asOperator, code: "job_files_denied", file: "/old/own"},
	} {
		f := newFixture(t)
		id := f.pending(asArray, func(s *core.JobSpec) { s.Name, s.Output = "own", "/old/%x" })
		move := core.JobChanges{Output: new("/new/%x")}
		sameList(t, c.caller.User, outcomeCodes(valueOf(f.change(c.caller, move, id))), c.code)
		byFilter := &wire.JobSelection{Filter: &wire.JobFilter{Users: []string{"alice"}}}
		valueOf(ask(c.caller, jobService{f.server}.Update, &wire.UpdateRequest{Jobs: byFilter, Changes: valueOf(wire.FromJobChanges(&move))}))
		valueOf(f.change(asCarol, core.JobChanges{Name: new("first")}, id))
		valueOf(f.change(c.caller, core.JobChanges{Name: new("second")}, id))
		job := f.job(id)
		same(t, "reads as another", diagnose.IsForOtherReader(f.server.readingAs(c.caller.context(), job)), c.code != "")
		sameList(t, c.caller.User, []string{job.Spec.Name, pattern.StreamFile(job, false)}, "second", c.file)
	}
}

func TestRenameLeavesTheFilesOfAJobThatRuns(t *testing.T) {
	f := newFixture(t)
	named := func(s *core.JobSpec) { s.Name = "own" }
	waits, runs := f.pending(named), f.running(named)
	valueOf(f.change(asAlice, core.JobChanges{Name: new("next")}, waits, runs))
	sameList(t, "launch names", []string{f.job(waits).Spec.LaunchName(), f.job(runs).Spec.LaunchName()}, "next", "own")
	same(t, "redacted", redacted(f.job(runs)).GetSpec().GetLaunchName(), "")
}

func TestAuditLogNamesANewOutputFile(t *testing.T) {
	target, _ := targetOf(core.UpdateJobs{Changes: core.JobChanges{Output: new("/a"), Error: new("/b")}})
	same(t, target, strings.HasSuffix(target, `, output "/a", error "/b"`), true)
}
