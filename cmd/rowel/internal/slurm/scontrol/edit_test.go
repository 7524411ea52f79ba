package scontrol

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// smallSite has a job on n1 until 13:00, n2 drained, and a reservation of n3 from 14:00 to 15:00 each day. It is noon.
func smallSite() *booking {
	noon := time.Date(2026, 12, 1, 12, 0, 0, 0, time.Local)
	spec := &core.ClusterSpec{
		Nodes: []core.NodeSpec{{Nodes: "n[1-4]", Features: []string{"ib"}, Weight: 2}, {Nodes: "n4", Features: []string{"big"}}},
		Reservations: []core.Reservation{
			{Name: "daily", Nodes: "n3", Users: []string{"a"}, Start: noon.Add(-22 * time.Hour), End: noon.Add(-21 * time.Hour), Repeat: core.Duration(24 * time.Hour)},
		},
	}
	nodes := []*core.Node{{Name: "n1", Jobs: 1}, {Name: "n2", Drain: true}, {Name: "n3", Labels: map[string]string{"ssd": ""}}, {Name: "n4"}}
	job := &core.Job{ID: 7, State: core.JobRunning, StartedAt: noon, Spec: &core.JobSpec{TimeLimit: time.Hour}, Placements: []core.Placement{{Node: "n1"}}}
	return &booking{inventory: newInventory(spec, nodes, noon), jobs: []*core.Job{job}}
}

func assignments(line string) []assignment {
	list, _ := parseAssignments(strings.Fields(line))
	return list
}

func TestNodesOfANewReservation(t *testing.T) {
	for line, want := range map[string]string{
		"NodeCnt=2":                          "n[3-4]",
		"NodeCnt=3":                          slurmerr.NodesBusy.Name,
		"NodeCnt=3 Flags=ignore_jobs":        "n[1,3-4]",
		"TRES=node=2 Start=14:30":            "n[1,4]",
		"NodeCnt=1 Features=big":             "n4",
		"NodeCnt=1 Nodes=n[1,4]":             "n4",
		"Partition=main Start=13:00":         "n[1-4]",
		"Nodes=n3 Start=14:30":               "Requested reservation overlaps",
		"Nodes=ALL Start=14:30 Flags=MAINT":  "ALL",
		"Nodes=n3 Features=big":              "not all of the nodes",
		"Nodes=n3 Users=-b,c":                "list either",
		"Nodes=n3 Flags=time_float":          "short MaxTime",
		"TRES=mem=4":                         "mem cannot be reserved",
		"Nodes=n3 Start=14:30 Flags=overlap": "n3",
	} {
		b := smallSite()
		err := b.book("", assignments("Users=root Start=now Duration=60 "+line))
		if err == nil && (b.r.Nodes != want || b.r.Name != "root_1") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %+v, %v", line, b.r, err)
		}
	}
}

func TestFeaturesOfSomeNodesLeaveTheOthers(t *testing.T) {
	v := smallSite().inventory
	if err := v.setNodes("n[3-4]", assignments("Features-=ib Features+=x")); err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, n := range v.spec.Nodes {
		got += fmt.Sprintln(n.Nodes, n.Features, n.Weight)
	}
	if got != "n[1-2] [ib] 2\nn3 [x] 2\nn4 [big x] 2\n" {
		t.Error(got)
	}
	if err := v.setNodes("n3", assignments("Features=x")); err == nil || !strings.Contains(err.Error(), "ssd is a label") {
		t.Errorf("removing an agent's label: %v", err)
	}
}

func FuzzEdits(f *testing.F) {
	f.Add("Users=root Start=now Duration+=5 Nodes-=n1 NodeCnt=1 Flags=daily,-maint")
	f.Add("JobDefaults=DefCpuPerGPU=2 Shared=force:2 TRESB=mem=1G AllowQ=ALL")
	f.Fuzz(func(t *testing.T, line string) {
		v, b := smallSite().inventory, smallSite()
		_, _ = assign(v.allPartitionSetters(&v.spec.Partitions[0]), assignments(line)), v.setNodes("ALL", assignments(line))
		if b.book("", assignments(line)) == nil && (b.r.Nodes == "" || !b.r.End.After(b.r.Start)) {
			t.Errorf("%+v", b.r)
		}
	})
}
