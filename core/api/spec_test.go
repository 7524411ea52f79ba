package api

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/cluster"
)

func TestSpecIsReplacedOnlyWhereItWasPlanned(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	spec, seen, err := client.Spec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	spec.Licenses = "matlab:2"
	for _, dryRun := range []bool{true, false} {
		if replaced, err := client.ReplaceSpec(t.Context(), spec, seen, dryRun); err != nil || replaced.Unchanged {
			t.Fatalf("dry run %v: got %+v, %v", dryRun, replaced, err)
		}
		if got := r.store.View().Rules().Spec().Licenses; (got == "") != dryRun {
			t.Errorf("after dry run %v the cluster has licenses %q", dryRun, got)
		}
	}
	spec.Licenses = "matlab:3"
	if _, err := client.ReplaceSpec(t.Context(), spec, seen, false); core.KindOf(err) != core.Conflict {
		t.Errorf("an older plan: %v", err)
	}
}

func TestSpecWithAPluginThatFailsIsRefused(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	if _, _, err := client.InstallPlugin(t.Context(), module("bad@1.0.0", 100), "", "", nil); err != nil {
		t.Fatal(err)
	}
	spec, seen, err := client.Spec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	spec.Partitions = append(spec.Partitions, core.Partition{Name: "next", Plugins: []core.PluginUse{{Name: "bad", Version: "1.0.0"}}})
	if _, err := client.ReplaceSpec(t.Context(), spec, seen, false); err == nil || !strings.Contains(err.Error(), "failed its activation test") {
		t.Errorf("got %v", err)
	}
}

func TestLimitsSayWhatIsTaken(t *testing.T) {
	r := alone(t, false)
	client := r.local()
	spec, seen, err := client.Spec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	three := uint32(3)
	spec.QOS = []core.QOS{{Name: "debug", Limits: core.Limits{Group: core.Bounds{CPUs: &three}, PerUser: core.Bounds{Submitted: &three}}}}
	if _, err := client.ReplaceSpec(t.Context(), spec, seen, false); err != nil {
		t.Fatal(err)
	}
	mine := sleepJob(uint32(os.Getuid()))
	mine.Spec.QOS, mine.Spec.User = "debug", "somebody-else"
	if _, err := client.Submit(t.Context(), "key", []core.Submission{mine}); err != nil {
		t.Fatal(err)
	}
	got, err := client.Limits(t.Context(), false)
	if err != nil {
		t.Fatal(err)
	}
	want := []LimitUsage{
		{Count: cluster.Count{Scope: cluster.OfQOS, Name: "debug", Measure: cluster.CPUs}, Used: 0, Most: 3},
		{Count: cluster.Count{Scope: cluster.OfQOS, Name: "debug", User: rpc.UserName(mine.Spec.UID), Measure: cluster.Submitted}, Used: 1, Most: 3},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("who submits is counted, whatever the job says:\n%s", diff)
	}
}
