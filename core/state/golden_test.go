package state

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/snapshots"
)

var update = flag.Bool("update", false, "write the golden file of the newest format anew; never for one that was released")

// TestSnapshotsReadAsTheyWereFirstWritten restores what each version wrote. A later
// format gets a file of its own beside these, which must stay readable.
func TestSnapshotsReadAsTheyWereFirstWritten(t *testing.T) {
	written := []*replica{busyWithJobs(t), busy(t), restored(t), busyWithHeldJobs(t), busyWithTerms(t), busyWithTokens(t), busyWithPromises(t), atLevel(4, busyWithPluginData(t)), atLevel(5, busyAtLevel5(t)), busyAtLevel6(t), busyAtLevel7(t), busyAtLevel8(t), busyAtLevel9(t), busyAtLevel10(t)} // by version, from 1
	if len(written) != snapshots.CurrentVersion {
		t.Fatalf("there are examples of %d formats, of %d", len(written), snapshots.CurrentVersion)
	}
	for i, r := range written {
		version := i + 1
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			path := filepath.Join("testdata", fmt.Sprintf("snapshot-%d.bin", version))
			if *update && version == snapshots.CurrentVersion {
				if err := os.WriteFile(path, snapshot(t, r.Store), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			golden, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			restored := New()
			restored.Reach(r.level) // so that both write the same format
			if err := restored.Restore(bytes.NewReader(golden)); err != nil {
				t.Fatal(err)
			}
			want(t, "state", snapshotRecords(t, restored), snapshotRecords(t, r.Store))
			if version == snapshots.CurrentVersion && !bytes.Equal(snapshot(t, r.Store), golden) {
				t.Error("the same state is written differently now: that needs a new snapshotVersion")
			}
		})
	}
}

func atLevel(level uint32, r *replica) *replica {
	r.Reach(level)
	return r
}

func busyAtLevel5(t *testing.T) *replica {
	r, spec := busyWithPluginData(t), job()
	spec.Origin = &core.Origin{Attached: true, Omitted: core.OmittedExclusive}
	r.submit(spec)

	r.addNode("wide", 8, 0)
	r.addNode("narrow", 4, 0)
	tasks := job(func(s *core.JobSpec) { s.Tasks, s.MaxNodes = 12, 12 })
	ids, shares := r.submit(tasks, tasks), []core.Share{{Tasks: 4}, {Tasks: 8}}
	r.apply(core.ApplyPlan{Plan: core.Plan{
		Starts:   []core.Start{{Job: ids[0], Nodes: []string{"narrow", "wide"}, Shares: shares}},
		Promises: []core.Promise{{Job: ids[1], At: r.now, Nodes: "narrow,wide", Shares: core.PackShares(shares)}},
	}})
	r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: ids[0], Attempt: 1, State: core.JobFailed, Completing: true}}})
	wantState(r, ids[0], core.JobCompleting)

	r.accepted(core.RegisterNode{Name: "shared", Capacity: core.Resources{CPUs: 4, Gres: "gpu:a:2,shard:8"}.Divided()})
	shards := job(func(s *core.JobSpec) { s.Gres = "shard:3" })
	ids = r.submit(shards, shards)
	for _, id := range ids {
		r.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: id, Nodes: []string{"shared"}}}}})
	}
	used := core.GPUUsage{Percent: 70, MeanPercent: 40, HasPercent: true, HasMemory: true}
	r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: ids[0], Attempt: 1, State: core.JobCompleted, GPU: used}}})
	want(t, "GPU usage", r.View().Job(ids[0]).GPUUsage(), used)
	want(t, "shards in use", r.View().Node("shared").Allocated.Shards, "a:4:2:3")

	r.addAutomationRecords()
	r.edit(func(s *core.ClusterSpec) { s.Nodes = append(s.Nodes, core.NodeSpec{Nodes: "spare", Weight: 2}) })
	r.addNode("spare", 1, 0)
	r.accepted(core.DrainNode{Name: "spare", Drain: true, Reason: "fan", By: "root"})
	r.accepted(core.DrainNode{Name: "spare", Drain: true, Down: true, Reason: "fire", By: "root"})
	return r
}

func busyAtLevel6(t *testing.T) *replica {
	r := atLevel(6, busyAtLevel5(t))
	r.edit(func(s *core.ClusterSpec) { s.Accounts = append(s.Accounts, core.Account{Name: "again"}) })
	r.addNode("again", 1, 0)
	id := r.submit(job(func(s *core.JobSpec) { s.Account = "again" }))[0]
	for range 2 {
		r.mustStart(id, "again")
		requeueRunning(r, id)
	}
	r.addNode("beside", 1, 0)
	part := job(func(s *core.JobSpec) { s.Account = "again" })
	leader := r.submitHet(part, part)
	want(t, "refusals", r.plan(core.Start{Job: leader, Nodes: []string{"again"}}, core.Start{Job: leader + 1, Nodes: []string{"beside"}}).Refused, nil)
	r.report(leader, core.JobFailed)
	r.submitHet(part, part)
	r.addReceipts()
	r.addOperatorRecords()
	return r
}

func busyAtLevel7(t *testing.T) *replica {
	r := atLevel(7, busyAtLevel6(t))
	r.addNode("first", 1, 0)
	r.addNode("second", 1, 0)
	id := r.mustStart(r.submit(job(on(2), func(s *core.JobSpec) { s.Account = "again" }))[0], "first", "second")
	want(t, "error", r.cancel(whole(id)), nil)
	r.accepted(core.ReportUsage{Cleared: []core.NodeUsage{{Job: id, Attempt: 1, Node: "second"}}})
	r.accepted(core.CreateToken{Token: core.Token{
		ID: "portal", Hash: "ab", Role: core.TokenUser, Name: "root", ActsFor: core.ActsForUsers, ExpiresAt: r.now.AddDate(0, 1, 0),
	}})
	r.restoreState(snapshot(t, r.Store), false)
	return r
}

func busyAtLevel8(t *testing.T) *replica {
	r := atLevel(8, busyAtLevel7(t))
	r.install(plugin(core.PluginAutomation, cron, "1.0.0"), cron)
	r.activate(cronActivation())
	next := table("enabled disabled")
	for i := range next.Table.Entries {
		next.Table.Entries[i].Submission.Spec.Account = "again"
	}
	r.accepted(next)
	want(t, "error", r.cancel(whole(r.View().NextJob()-1)), nil)
	r.addFailureRecords()
	r.addTopologyRecords()
	return r
}

func busyAtLevel9(t *testing.T) *replica {
	r := atLevel(9, busyAtLevel8(t))
	all := core.JobSelection{Filter: core.JobFilter{States: []core.JobState{core.JobPending}}}
	r.apply(core.UpdateJobs{JobSelection: all, Changes: core.JobChanges{Name: new("renamed")}, KeepsLaunchName: true, By: "root"})
	return r
}

func busyAtLevel10(t *testing.T) *replica {
	r := atLevel(10, busyAtLevel9(t))
	payload := core.Payload{Argv: []string{"id"}, Groups: []uint32{0, 27, 70_000, 1<<32 - 2}}
	r.apply(core.SubmitJobs{RequestKey: "groups", Jobs: []core.Submission{
		{Spec: job(func(s *core.JobSpec) { s.Account = "again" }), Payload: payload},
	}})
	want(t, "payload", r.View().Payload(r.View().NextJob()-1), &payload)

	// Elements that share a record, the answers of their counterparts, and a backlog.
	submit := func(key string, terms *core.Terms, array string, n int) core.JobID {
		spec := job(func(s *core.JobSpec) {
			s.Account, s.Terms = "again", terms
			if array != "" {
				s.Array = &core.ArraySpec{Indices: indicesIn(t, array)}
			}
		})
		jobs := slices.Repeat([]core.Submission{{Spec: spec, Payload: payload}}, n)
		return one[core.Submitted](r, core.SubmitJobs{RequestKey: key, Jobs: jobs}).Jobs[0]
	}
	first := submit("first", nil, "0-299", 1)
	submit("counterparts", awaiting(core.AfterCorr, first), "0-309", 1)
	r.complete(cancelOf(elementsOf(first, 300, 2)))
	popular := submit("popular", nil, "", 1)
	submit("dependents", awaiting(core.AfterAny, popular), "", 40)
	r.budget = smallBudget
	r.apply(cancelOf(selected(popular)))
	want(t, "backlog", r.View().Backlog(), 1)
	return r
}
