package reservations

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/core"
)

func recorded(t *testing.T, name, key string, changes ...string) []slurmlive.Record {
	t.Helper()
	text, err := os.ReadFile("../../slurmlive/testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return slurmlive.ParseRecords(strings.NewReplacer(changes...).Replace(string(text)), key)
}

func TestEachKindIsConverted(t *testing.T) {
	spec := &core.ClusterSpec{Accounts: []core.Account{{Name: "lab"}}}
	records := recorded(t, "reservations.txt", "ReservationName", "TRES=cpu=3", "TRES=cpu=3,gres/gpu=3")
	got := map[string]Converted{}
	for _, c := range Convert(spec, records, recorded(t, "nodes.txt", "NodeName")) {
		got[c.Name] = c
	}
	for want, values := range map[string][]any{
		"[[{n2 1 gpu:2} {n3 2 gpu:1}] [ann] ]": {got["cores"].Parts, got["cores"].Users, got["cores"].Replace},
		"[matlab:2 [bob]  []]":                 {got["lic"].Licenses, got["lic"].Groups, got["lic"].Nodes, got["lic"].Lost},
		"[weekdays true [lab] [bob] ]":         {got["wk"].Days, got["wk"].Magnetic, got["wk"].Accounts, got["wk"].DenyUsers, got["wk"].Replace},
		"[ALL true true]":                      {got["mt"].Nodes, got["mt"].Maintenance, got["mt"].IgnoreJobs},
		"[n2 down main]":                       {got["nc"].Nodes, got["nc"].Replace, got["nc"].Partition},
		"[2 true]":                             {len(got["pn"].Lost), strings.HasPrefix(got["fl"].Problem, "TIME_FLOAT")},
	} {
		if fmt.Sprint(values) != want {
			t.Errorf("got %v, want %s", values, want)
		}
	}
}

func TestOnlyChangesInSlurmAreFollowed(t *testing.T) {
	type set = map[string]*core.Reservation
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	daily := func(day, hours int, nodes string) *core.Reservation {
		begin := start.AddDate(0, 0, day)
		return &core.Reservation{
			Start: begin, End: begin.Add(time.Duration(hours) * time.Hour), Repeat: core.Duration(24 * time.Hour), Nodes: nodes, Replace: core.ReplaceDown,
		}
	}
	old, repeated, longer := daily(0, 1, "n1"), daily(5, 1, "n2"), daily(0, 2, "n1")
	changes := plan(
		set{"new": old, "repeated": repeated, "longer": longer, "deleted here": old, "longer here": old},
		set{"repeated": old, "longer": old, "deleted here": old, "longer here": old, "gone": old, "gone but extended": old},
		set{"repeated": old, "longer": old, "longer here": longer, "gone": old, "gone but extended": longer, "own": old},
		start.AddDate(0, 0, 5))
	got := ""
	for _, c := range changes {
		got += c.verb + " " + c.name + ";"
	}
	if want := "delete gone;update longer;create new;"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEveryFlagOfTheTableIsImported(t *testing.T) {
	for _, flag := range slurmattr.ReservationFlags {
		got := Convert(&core.ClusterSpec{}, slurmlive.ParseRecords("ReservationName=r Nodes=n1 Flags=SPEC_NODES,"+flag.Name, "ReservationName"), nil)[0]
		want := core.Reservation{Name: "r", Nodes: "n1", ShortenJobs: true, TimeZone: got.TimeZone}
		flag.Set(&want, true)
		if !reflect.DeepEqual(got, Converted{Reservation: want}) {
			t.Errorf("%s is imported as %+v, want %+v", flag.Name, got, want)
		}
	}
}
