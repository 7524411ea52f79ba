package scontrol

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

// sizedSite is smallSite with 8 CPUs on each node, 2 GPUs on n3 and n4, 6 CPUs for the job on n1, and 5 licenses.
func sizedSite() *booking {
	b := smallSite()
	for _, n := range b.nodes {
		n.Capacity.CPUs = 8
	}
	b.nodes[2].Capacity.Gres, b.nodes[3].Capacity.Gres, b.spec.Licenses = "gpu:a100:2", "gpu:a100:2", "matlab:5"
	b.jobs[0].Placements[0].CPUs, b.before.ShortenJobs = 6, true
	return b
}

// lineOf returns a reservation as "scontrol -o show" prints it, without its name.
func lineOf(b *booking) (line string) {
	for _, row := range b.reservationRecord(b.r) {
		for i := 0; i < len(row); i += 2 {
			if row[i] != "ReservationName" {
				line += fmt.Sprintf("%v=%v ", row[i], row[i+1])
			}
		}
	}
	return line
}

func TestReservationIsShownAndAcceptedBack(t *testing.T) {
	t.Setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
	for line, want := range map[string]string{
		"CoreCnt=4":                            "Nodes=n3 NodeCnt=1 CoreCnt=4 Flags=REPLACE_DOWN TRES=cpu=4",
		"CoreCnt=12":                           "Nodes=n[3-4] CoreCnt=12",
		"CoreCnt=18":                           "Nodes=n[1,3-4] CoreCnt=18",
		"CoreCnt=4 NodeCnt=2":                  "Nodes=n[3-4] CoreCnt=4",
		"CoreCnt=2 Nodes=n1":                   "Nodes=n1 CoreCnt=2 Flags=SPEC_NODES",
		"TRES=gres/gpu=3":                      "Nodes=n[3-4] CoreCnt=0 TRES=gres/gpu=3",
		"TRES=cpu=2,gres/gpu:a100=1":           "Nodes=n3 TRES=cpu=2,gres/gpu:a100=1",
		"Licenses=matlab:2":                    "Nodes=(null) Flags=ANY_NODES Licenses=matlab:2",
		"NodeCnt=1 Features=big Flags=replace": "Nodes=n4 Features=big PartitionName=main Flags=REPLACE",
		"NodeCnt=1 Flags=static_alloc,flex":    "Flags=FLEX,SPEC_NODES",
		"Nodes=n4 Flags=weekday,magnetic":      "Flags=WEEKDAY,MAGNETIC,SPEC_NODES",
		"Nodes=n4 Users= Users=-a,-b":          "Users=-a,-b",
		"Nodes=n4 Users= Groups=root":          "Users=(null) Groups=root",
		"Nodes=ALL Flags=maint,ignore_jobs":    "Nodes=n[1-4] Flags=MAINT,IGNORE_JOBS,SPEC_NODES,ALL_NODES",
	} {
		b, again := sizedSite(), sizedSite()
		if err := b.book("r", assignments("Users=root Start=now Duration=60 "+line)); err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		shown := lineOf(b)
		for field := range strings.FieldsSeq(want) {
			if !strings.Contains(shown, field+" ") {
				t.Errorf("%s: %s is not in %s", line, field, shown)
			}
		}
		if (b.r.Repeat != 0) != (b.r.TimeZone != "") {
			t.Errorf("%s: time zone %q", line, b.r.TimeZone)
		}
		err := again.book("r", assignments(shown))
		if err != nil || lineOf(again) != shown || !reflect.DeepEqual(again.r.Parts, b.r.Parts) {
			t.Errorf("%s is read back as\n%s: %v", shown, lineOf(again), err)
		}
		if b.spec.Normalize(); b.spec.Validate() != nil {
			t.Errorf("%s: %v", line, b.spec.Validate())
		}
	}
}

func TestPartsOfNodesAreNotReservedTwice(t *testing.T) {
	b := sizedSite()
	for i, step := range [][2]string{
		{"Nodes=n1 CoreCnt=3", slurmerr.NodesBusy.Name},
		{"Nodes=n4 TRES=cpu=5,gres/gpu=1,license/matlab=4", ""},
		{"Nodes=n4 CoreCnt=4", slurmerr.NodesBusy.Name},
		{"Nodes=n4 TRES=gres/gpu=2", slurmerr.NodesBusy.Name},
		{"Nodes=n4", "overlaps"},
		{"Licenses=matlab:2", "Invalid license"},
		{"Nodes=n4 CoreCnt=3", ""},
	} {
		next := &booking{inventory: b.inventory, jobs: b.jobs}
		before := b.spec.Reservations
		err := next.book(fmt.Sprint("r", i), assignments("Users=root Start=now Duration=60 "+step[0]))
		if err != nil {
			b.spec.Reservations = before
		}
		if (err == nil) != (step[1] == "") || err != nil && !strings.Contains(err.Error(), step[1]) {
			t.Errorf("%s: %v", step[0], err)
		}
	}
	update := &booking{inventory: b.inventory}
	update.before, _ = b.takeOut("r1")
	want := []core.ReservedPart{{Nodes: "n4", CPUs: 2, Gres: "gpu:1"}}
	if err := update.book("r1", assignments("CoreCnt=2")); err != nil || !reflect.DeepEqual(update.r.Parts, want) {
		t.Errorf("an update gives %+v: %v", update.r.Parts, err)
	}
}

func TestReservationRefusesCoresAsSlurmDoes(t *testing.T) {
	b := sizedSite()
	for _, step := range []struct {
		name, line string
		refused    bool
	}{
		{"down", "Users=root Start=18:00 Duration=60 Nodes=n4 Flags=MAINT", false},
		{"into", "Users=daemon Start=now Duration=600 Nodes=n4 CoreCnt=2", false},
		{"beside", "Users=daemon Start=now Duration=60 Nodes=n1 CoreCnt=2", false},
		{"beside", "Flags+=MAGNETIC", true},
		{"user", "Users=no-such-user Start=now+1day Duration=60 Nodes=n1", true},
		{"group", "Groups=no-such-group Start=now+2days Duration=60 Nodes=n1", true},
	} {
		next := &booking{inventory: b.inventory, jobs: b.jobs}
		next.before, _ = b.takeOut(step.name)
		if err := next.book(step.name, assignments(step.line)); (err != nil) != step.refused {
			t.Errorf("%s: %v", step.line, err)
		}
	}
}
