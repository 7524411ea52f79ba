package abi

import (
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The files of a version never change: compiled plugins read and write these names.
func TestMessagesOfABI17KeepEveryField(t *testing.T) {
	for name, message := range map[string]any{
		"rule-request": &GateRequest{}, "rule-answer": &GateAnswer{}, "reservation": &ReservationInfo{}, "action": &Action{},
		"blame": &Action{}, "checked": &Event{}, "task-failure": &TaskFailure{},
	} {
		stored, err := os.ReadFile("testdata/1.7/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(stored, message); err != nil {
			t.Fatal(name, err)
		}
		written, _ := json.Marshal(message)
		var want, got any
		_, _ = json.Unmarshal(stored, &want), json.Unmarshal(written, &got)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-stored +written):\n%s", name, diff)
		}
	}
}

func TestInputOfABI17HasTheAges(t *testing.T) {
	p := &Picture{
		Jobs: JobColumns{
			ID: []uint64{7}, Priority: []uint32{1}, Submitted: []int64{1000}, Nodes: []uint32{1}, CPUs: []uint32{4}, Memory: []uint32{100},
			Limit: []uint32{60}, Set: []uint32{0}, Count: []uint32{1}, User: []uint32{0}, AgesSince: []int64{2000},
		},
		Nodes: NodeColumns{
			CPUs: []uint32{8}, Memory: []uint32{1000}, CPUsFree: []uint32{8}, MemoryFree: []uint32{1000}, Weight: []uint32{1}, Name: []uint32{0},
		},
		Sets: []uint64{1}, StringEnds: []uint32{3}, StringBytes: []byte("ada"),
	}
	encoded := make([]byte, p.Size())
	p.Encode(encoded)
	wantVector(t, "ages-input", encoded)
	if opened, err := OpenPicture(encoded); err != nil || !slices.Equal(opened.Jobs.AgesSince, p.Jobs.AgesSince) {
		t.Errorf("opened %+v, %v", opened, err)
	}
}

func TestMembersOfABI18KeepTheirNames(t *testing.T) {
	stored, err := os.ReadFile("testdata/1.8/members.json")
	if err != nil {
		t.Fatal(err)
	}
	type messages struct {
		Answer   CheckAnswer
		Facts    Facts
		Request  AutomationRequest
		Rule     GateRequest
		Verdicts GateAnswer
	}
	var got messages
	if err := json.Unmarshal(stored, &got); err != nil {
		t.Fatal(err)
	}
	want := messages{
		Rule: GateRequest{Costing: true, Jobs: []GateJob{
			{Attempt: 2, EarlierNodes: []string{"n1"}, ParentAccounts: []string{"science"}, Values: map[string]float64{"checkpoint": 7}},
		}},
		Verdicts: GateAnswer{Costs: []float64{3}},
		Answer:   CheckAnswer{Closed: true},
		Facts:    Facts{OtherFilesystems: []Filesystem{{Path: "/dev/shm"}}},
		Request: AutomationRequest{
			Grants: []string{GrantActionPrefix + ActionBlame},
			Events: []Event{{Kind: EventTaskFailed, Job: &JobInfo{EndHeld: true}, Faults: []NodeFault{{Closed: true}}}},
			Nodes:  []NodeInfo{{Closed: []string{"disk"}}},
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +stored):\n%s", diff)
	}
}
