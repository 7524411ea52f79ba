package abi_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

func withAllInputs() *abi.Picture {
	job := synthetic.Job{ID: 1, Leader: 1, User: "ada", Account: "physics", Hints: map[string]string{"a": "1"}, Licenses: "matlab:2"}
	return synthetic.New().Nodes(2, 4, 100).Label("rack", "r1", 1).Feature("fast", 0).Load(0, 1.5).
		Account("physics", "", 2).User("ada", "physics", 1, 60).Quota("account", "physics", "", "cpus", 8, 1).
		Queue(job, synthetic.Job{ID: 2}, synthetic.Job{ID: 2, Alternative: true}).Run(job, 0).Finish(job).Picture()
}

func bytesOf(p interface {
	Size() int
	Encode([]byte)
},
) []byte {
	encoded := make([]byte, p.Size())
	p.Encode(encoded)
	return encoded
}

func TestEachInputIsEncodedOnlyWhenSelected(t *testing.T) {
	all := withAllInputs()
	for _, input := range abi.PolicyInputs() {
		want := all.Select([]string{input})
		got, err := abi.OpenPicture(bytesOf(want))
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Errorf("%s: %v %s", input, err, diff)
		}
		if size := want.Size(); size <= all.Select(nil).Size() || size >= all.Size() {
			t.Errorf("%s: %d bytes of %d", input, size, all.Size())
		}
	}
}

func TestMissingInputsGetDefaults(t *testing.T) {
	p, err := abi.OpenPicture(bytesOf(withAllInputs().Select(nil).Select(abi.PolicyInputs())))
	if err != nil {
		t.Fatal(err)
	}
	text := p.String(p.Jobs.Account[0]) + p.Hint(0, "a") + p.Label(1, "rack")
	if text != "" || p.Nodes.Load[0] != abi.Unmeasured || p.Running.Start[0] != p.Now {
		t.Errorf("text %q, load %v, start %v", text, p.Nodes.Load, p.Running.Start)
	}
}

func FuzzOptionalInputs(f *testing.F) {
	f.Add(bytesOf(withAllInputs()))
	f.Fuzz(func(t *testing.T, src []byte) {
		p, err := abi.OpenPicture(src)
		if err != nil {
			return
		}
		p = p.Select(abi.PolicyInputs())
		for _, list := range slices.Concat(p.Jobs.Hints, p.Nodes.Labels) {
			for key := range p.List(list) {
				if _, found := p.Lookup(list, key); !found {
					t.Errorf("key %q is listed but not found", key)
				}
			}
		}
	})
}

func FuzzPlanReasons(f *testing.F) {
	p := withAllInputs()
	plan := &abi.Plan{Cycle: p.Cycle, Reasons: []string{"one", "two"}}
	plan.Add(abi.Proposal{Kind: abi.Skip, Reason: abi.BecausePolicy, Text: 2})
	if got, err := abi.DecodePlan(bytesOf(plan), p); err != nil || got.ReasonOf(got.Proposals[0]) != "two" {
		f.Fatalf("got %+v, %v", got, err)
	}
	f.Add(bytesOf(plan))
	plan.Reasons = []string{"one"}
	f.Add(bytesOf(plan))
	plan.Reasons = []string{"one", string(make([]byte, abi.MaxReasonSize+1))}
	f.Add(bytesOf(plan))
	f.Fuzz(func(t *testing.T, src []byte) {
		plan, err := abi.DecodePlan(src, p)
		for i := 0; err == nil && i < len(plan.Proposals); i++ {
			if r := plan.Proposals[i]; int(r.Text) > len(plan.Reasons) || len(plan.ReasonOf(r)) > abi.MaxReasonSize {
				t.Errorf("accepted %+v", plan)
			}
		}
	})
}
