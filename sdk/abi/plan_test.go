package abi_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/sdk/abi"
)

func smallPlan() *abi.Plan {
	p := &abi.Plan{Cycle: 7}
	p.Add(abi.Proposal{Kind: abi.Start, Job: 1}, 2, 0)
	p.Add(abi.Proposal{Kind: abi.Reserve, Reason: abi.BecauseResources, Job: 2, At: 99}, 1)
	p.Add(abi.Proposal{Kind: abi.Skip, Reason: abi.BecausePriority, Job: 0})
	p.Victims = []uint32{1, 0}
	p.Add(abi.Proposal{Kind: abi.Preempt, Job: 0, VictimCount: 2}, 1)
	return p
}

// answered is a picture with so many rows.
func answered(cycle uint64, nodes, jobs, running int) *abi.Picture {
	return &abi.Picture{
		Cycle: cycle, Nodes: abi.NodeColumns{CPUs: make([]uint32, nodes)}, Jobs: abi.JobColumns{ID: make([]uint64, jobs)},
		Running: abi.RunningColumns{Node: make([]uint32, running)},
		Devices: abi.DeviceColumns{Node: []uint32{0, 0, 2}}, Reclaims: abi.ReclaimColumns{Job: []uint32{1}},
	}
}

// withSections returns smallPlan, followed by sections that are each a kind and its words.
func withSections(sections ...[]uint32) []byte {
	le, src := binary.LittleEndian, encodePlan(smallPlan())
	for _, section := range sections {
		src = le.AppendUint32(le.AppendUint32(src, section[0]), uint32(4*len(section[1:])))
		for _, word := range section[1:] {
			src = le.AppendUint32(src, word)
		}
	}
	le.PutUint32(src[8:], uint32(len(src)))
	return src
}

func TestChoicesOfAPlanAreChecked(t *testing.T) {
	plan, err := abi.DecodePlan(withSections([]uint32{3, 1, 1}, []uint32{4, 1, 1, 0}), answered(7, 3, 3, 2))
	if err != nil {
		t.Fatal(err)
	}
	got := []any{plan.GPUsOf(plan.Proposals[0]), plan.GPUsOf(plan.Proposals[3]), plan.VictimOrders}
	want := []any{[]uint32{abi.AnyGPU, 1}, []uint32(nil), []abi.VictimOrder{{Job: 1, Holders: []uint32{1, 0}}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for name, sections := range map[string][][]uint32{
		"half a pair":           {{3, 1}},
		"outside the node list": {{3, 4, 0}},
		"unknown GPU":           {{3, 1, 3}},
		"GPU of another node":   {{3, 0, 0}},
		"order without a job":   {{4}},
		"unknown job":           {{4, 3, 0}},
		"unknown holder":        {{4, 1, 2}},
		"too many orders":       {{4, 1, 0}, {4, 1, 1}},
	} {
		if _, err := abi.DecodePlan(withSections(sections...), answered(7, 3, 3, 2)); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func encodePlan(p *abi.Plan) []byte {
	out := bytes.Repeat([]byte{0xaa}, p.Size())
	p.Encode(out)
	return out
}

func TestPlanComesBackAsItWasWritten(t *testing.T) {
	got, err := abi.DecodePlan(encodePlan(smallPlan()), answered(7, 3, 3, 2))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(smallPlan(), got); diff != "" {
		t.Error(diff)
	}
}

func TestMalformedPlanIsAnError(t *testing.T) {
	le := binary.LittleEndian
	tests := map[string]struct {
		damage func(src []byte) []byte
		want   string
	}{
		"empty":       {func([]byte) []byte { return nil }, "not a plan"},
		"zeros":       {func([]byte) []byte { return make([]byte, 1<<20) }, "not a plan"},
		"major":       {func(s []byte) []byte { s[4] = 2; return s }, "ABI version 2"},
		"truncated":   {func(s []byte) []byte { return s[:len(s)-4] }, "cannot hold"},
		"proposals":   {func(s []byte) []byte { le.PutUint32(s[12:], 1<<31); return s }, "cannot hold"},
		"cycle":       {func(s []byte) []byte { s[24]++; return s }, "is for cycle 8"},
		"kind":        {func(s []byte) []byte { s[32] = 77; return s }, "unknown kind 77"},
		"job":         {func(s []byte) []byte { s[36] = 3; return s }, "job 3 of 3"},
		"node":        {func(s []byte) []byte { s[len(s)-12] = 3; return s }, "node 3 of 3"},
		"victim":      {func(s []byte) []byte { s[len(s)-4] = 2; return s }, "placement 2 of 2"},
		"victims":     {func(s []byte) []byte { s[32+3*32+28] = 3; return s }, "victims outside its plan"},
		"nobody":      {func(s []byte) []byte { s[32+3*32+28] = 0; return s }, "preempts no job"},
		"node list":   {func(s []byte) []byte { s[40] = 3; return s }, "outside its plan"},
		"wrap around": {func(s []byte) []byte { le.PutUint32(s[40:], 1<<32-1); return s }, "outside its plan"},
		"no node":     {func(s []byte) []byte { s[44] = 0; return s }, "on no node"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := abi.DecodePlan(test.damage(encodePlan(smallPlan())), answered(7, 3, 3, 2))
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want an error with %q", err, test.want)
			}
		})
	}
}

func TestResultHoldsPointerAndSize(t *testing.T) {
	r := abi.NewResult(0xdeadbeef, 0xfeedf00d)
	if r.Pointer() != 0xdeadbeef || r.Size() != 0xfeedf00d {
		t.Errorf("got %x and %x", r.Pointer(), r.Size())
	}
}

func FuzzDecodePlan(f *testing.F) {
	f.Add(encodePlan(smallPlan()), uint64(7), uint16(3), uint16(3), uint16(2))
	f.Add(withSections([]uint32{3, 1, 1, 0, 2}, []uint32{4, 1, 1, 0}), uint64(7), uint16(3), uint16(3), uint16(2))
	f.Add(withSections([]uint32{5, 2, 0, 1}), uint64(7), uint16(3), uint16(3), uint16(2))
	f.Add(encodePlan(&abi.Plan{}), uint64(0), uint16(0), uint16(0), uint16(0))
	f.Fuzz(func(t *testing.T, src []byte, cycle uint64, nodes, jobs, running uint16) {
		picture := answered(cycle, int(nodes), int(jobs), int(running))
		plan, err := abi.DecodePlan(src, picture)
		if err != nil {
			return
		}
		for _, proposal := range plan.Proposals {
			if int(proposal.Job) >= int(jobs) {
				t.Fatalf("job %d of %d came through", proposal.Job, jobs)
			}
			for _, n := range plan.NodesOf(proposal) {
				if int(n) >= int(nodes) {
					t.Fatalf("node %d of %d came through", n, nodes)
				}
			}
			for _, row := range plan.VictimsOf(proposal) {
				if int(row) >= int(running) {
					t.Fatalf("placement %d of %d came through", row, running)
				}
			}
		}
		again, err := abi.DecodePlan(encodePlan(plan), picture)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(plan, again); diff != "" {
			t.Error(diff)
		}
	})
}

func TestPlanReportsItsOrder(t *testing.T) {
	for _, c := range []struct {
		rows  []uint32
		valid bool
	}{{nil, true}, {[]uint32{2, 0, 1}, true}, {[]uint32{3}, false}, {[]uint32{0, 1, 2, 0}, false}} {
		plan := smallPlan()
		plan.Ordered, plan.Order = true, c.rows
		got, err := abi.DecodePlan(encodePlan(plan), answered(7, 3, 3, 2))
		if (err == nil) != c.valid || c.valid && (!got.Ordered || !slices.Equal(got.Order, c.rows)) {
			t.Errorf("%v: %+v, %v", c.rows, got, err)
		}
	}
}
