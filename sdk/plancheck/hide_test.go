package plancheck_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/plancheck"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// mixedQueue has room for only one component of job 1.
func mixedQueue() *sdktest.Cluster {
	return sdktest.New().Nodes(2, 4, 0).Run(sdktest.Job{ID: 9, CPUs: 4, Licenses: "lic:1"}, 1).Queue(
		sdktest.Job{ID: 1, Leader: 1, CPUs: 4, LacksLicenses: true}, sdktest.Job{ID: 2, Leader: 1, CPUs: 4},
		sdktest.Job{ID: 3, CPUs: 4, MaxNodes: 2, Peers: 1}, sdktest.Job{ID: 4, LacksLicenses: true},
	).Promise(2, time.Hour, 0).Promise(4, time.Hour, 1)
}

func TestHiddenComponentsLeaveAValidInput(t *testing.T) {
	picture := mixedQueue().Picture()
	picture.Jobs.Override, picture.Jobs.Preference = make([]uint8, 4), make([]uint32, 4)
	picture.Jobs.AgesSince = make([]int64, 4)
	shown, _ := plancheck.Hide(picture, nil)
	encoded := make([]byte, shown.Size())
	shown.Encode(encoded)
	if _, err := abi.OpenPicture(encoded); err != nil {
		t.Fatal(err)
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[abi.JobColumns]()) {
		if column := reflect.ValueOf(shown.Jobs).FieldByIndex(field.Index); !field.Anonymous && column.Len() != 2 {
			t.Errorf("the column %s has %d rows", field.Name, column.Len())
		}
	}
	if one := []uint32{1}; !slices.Equal(shown.Promises.Job, one) || !slices.Equal(shown.Promises.Nodes(0), one) || !slices.Equal(shown.Reclaims.Job, one) {
		t.Errorf("reservations %+v, reclaims %+v", shown.Promises, shown.Reclaims)
	}
}

func TestPolicyWithoutComponentsIsTestedOnTheOtherJobs(t *testing.T) {
	if got := sdktest.Propose(t, mixedQueue(), sdk.Policy{Schedule: backfill.EASY}, "").Started(); !slices.Equal(got, []uint64{3}) {
		t.Errorf("it starts %v", got)
	}
}

func TestJobWithSeveralRowsStartsOnce(t *testing.T) {
	cluster := sdktest.New().Nodes(3, 4, 0).Queue(
		sdktest.Job{ID: 1, CPUs: 4}, sdktest.Job{ID: 1, CPUs: 4, Alternative: true}, sdktest.Job{ID: 2, CPUs: 4},
	)
	for _, inputs := range [][]string{nil, {abi.InputAlternatives}} {
		if got := sdktest.Propose(t, cluster, sdk.Policy{Inputs: inputs}, "").Started(); !slices.Equal(got, []uint64{1, 2}) {
			t.Errorf("with the inputs %v it starts %v", inputs, got)
		}
	}
	p := cluster.Picture()
	twice := &abi.Plan{Cycle: p.Cycle, Nodes: []uint32{0, 1}, Proposals: []abi.Proposal{
		{Kind: abi.Start, Job: 0, NodeCount: 1}, {Kind: abi.Start, Job: 1, FirstNode: 1, NodeCount: 1},
	}}
	if plancheck.Check(p, twice) == nil {
		t.Error("a plan that starts both rows is valid")
	}
}
