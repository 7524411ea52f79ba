package slurmattr

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

var update = flag.Bool("update", false, "rewrite the files in testdata")

// page collects what the tables show. Every field of a record has another value, so a row that reads the wrong one differs.
type page struct {
	strings.Builder
	t *testing.T
}

func (p *page) line(values ...any) {
	p.WriteString(strings.TrimSpace(fmt.Sprintln(values...)) + "\n")
}

func (p *page) json(value any) {
	text, err := json.Marshal(value)
	if err != nil {
		p.t.Fatal(err)
	}
	p.line(string(text))
}

func (p *page) keys(lines [][]any) {
	for _, pairs := range lines {
		p.line(fmt.Sprintf(strings.Repeat("%s=%v ", len(pairs)/2), pairs...))
	}
}

// compare requires the content of a file. Released names and members must stay in it.
func (p *page) compare(name string) {
	path := "testdata/" + name + ".txt"
	if *update {
		if err := os.WriteFile(path, []byte(p.String()), 0o644); err != nil {
			p.t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if diff := cmp.Diff(string(want), p.String()); diff != "" {
		p.t.Errorf("%s differs (%v); if that is intended, run the test with -update:\n%s", path, err, diff)
	}
}

func TestLimitsAreShownAsRecorded(t *testing.T) {
	p := &page{t: t}
	var all core.Limits
	for i, l := range Limits {
		setFor(t, QOS, &all, l.Name(), exampleOf(l, fmt.Sprint(100+i)))
	}
	p.line("# names, width, key in a dump, shown, dumped")
	for _, l := range Limits {
		p.line(l.Names(), l.Width, l.DumpKey(), l.Shown(all), l.Dumped(all), l.Shown(core.Limits{}))
	}
	for _, h := range []Holder{Association, QOS} {
		p.line("# the order of a dump, and the JSON of holder", h)
		for _, l := range h.Listed() {
			p.line(l.DumpKey(), l.Member(h))
		}
		p.json(h.AddLimits(slurmfmt.Object{}, all))
		p.json(h.AddLimits(slurmfmt.Object{}, core.Limits{}))
	}
	p.line("# unusual times")
	for _, c := range [][2]string{{"MaxWall", "0"}, {"GrpWall", "131399999"}, {"GrpWall", "131400000"}, {"GrpWall", "1-2"}} {
		var one core.Limits
		setFor(t, QOS, &one, c[0], c[1])
		l, _ := QOS.Find(c[0])
		p.line(c[0], c[1], l.Shown(one))
	}
	p.compare("limits")
}

func TestKeysAreShownAsRecorded(t *testing.T) {
	p := &page{t: t}
	full := Record{
		QOS: &core.QOS{
			Priority: 3, Preempts: []string{"low", "free"}, Preempt: core.PreemptRequeue, UsageFactor: 150, NoDecay: true,
			GraceTime: core.Duration(4 * time.Second), MinRunTime: core.Duration(5 * time.Minute),
		},
		Shares: 6, AllowedQOS: []string{"b", "a"}, DefaultQOS: "b",
	}
	empty := Record{QOS: &core.QOS{}, Shares: ParentShares}
	p.line("# holder, names, width, kind, can be set, shown, shown by default")
	for _, key := range Keys {
		shown, _ := key.Of(full)
		standard, _ := key.Of(empty)
		p.line(key.Holder, key.Name, key.Title, key.Aliases, key.Width, key.Kind, key.Set != nil, shown, standard)
	}
	for _, h := range []Holder{Association, QOS} {
		p.json(h.AddKeys(slurmfmt.Object{}, full))
		p.json(h.AddKeys(slurmfmt.Object{}, empty))
	}
	p.line("# flags")
	p.line(FlagsOf(nil))
	for _, f := range Flags {
		p.line(f.JSON, FlagName(f.JSON))
	}
	p.line(FlagName("UNKNOWN"), Name("None"), Name("gpu"))
	p.compare("keys")
}

func TestPartitionsAreShownAsRecorded(t *testing.T) {
	minutes := func(n time.Duration) core.Duration { return core.Duration(n * time.Minute) }
	nodes := []*core.Node{
		{Name: "n1", Capacity: core.Resources{CPUs: 16, MemoryMiB: 1024}},
		{Name: "n2", Capacity: core.Resources{CPUs: 32, MemoryMiB: 2048}},
	}
	p := &page{t: t}
	for _, partition := range []core.Partition{
		{Name: "plain"},
		{
			Name: "allowing", Default: true, State: core.PartitionDrain, MaxTime: minutes(90), TimeLimit: minutes(30),
			MinNodes: 3, MaxNodes: 4, Tier: 5, Priority: 6, MaxCPUsPerNode: 7, Preempt: core.PreemptRequeue, QOS: "own", Hidden: true,
			Alternate: "plain", Allow: core.Access{Accounts: []string{"a", "b"}, Users: []string{"root"}, QOS: []string{"q"}, Groups: []string{"g"}},
			Jobs: core.JobRules{
				GraceTime: new(minutes(2)), OverTimeLimit: new(minutes(8)), CPUsPerGPU: 9, ExclusiveUser: new(true),
				DefaultMemory: core.MemoryRule{PerCPU: 100}, MaxMemory: core.MemoryRule{PerNode: 200},
				Oversubscribe: core.Oversubscribe{Jobs: 10, Force: true},
			},
		},
		{
			Name: "denying", RequiresReservation: true, Preempt: core.PreemptOff,
			Deny: core.Access{Accounts: []string{"c"}, Users: []string{"root"}, QOS: []string{"r"}, Groups: []string{"h"}},
			Jobs: core.JobRules{
				OverTimeLimit: new(core.Duration(core.MaxTimeLimit)), WholeNodes: new(true),
				DefaultMemory: core.MemoryRule{PerNode: 300}, MaxMemory: core.MemoryRule{PerCPU: 400},
			},
		},
		{Name: "both", Allow: core.Access{Accounts: []string{"a"}}, Deny: core.Access{Accounts: []string{"c"}}},
	} {
		shown := PartitionOf(new(core.ClusterSpec), &partition, nodes)
		p.keys(shown.Lines())
		p.json(shown.JSON())
	}
	p.line("# without nodes")
	p.keys(PartitionOf(new(core.ClusterSpec), &core.Partition{Name: "empty"}, nil).Lines())
	p.compare("partitions")
}

func TestReservationsAreShownAsRecorded(t *testing.T) {
	t.Setenv("SLURM_TIME_FORMAT", "")
	start := time.Date(2030, 3, 1, 8, 0, 0, 0, time.UTC)
	p := &page{t: t}
	for _, r := range []Reservation{
		{
			Reservation: core.Reservation{
				Name: "course", Nodes: "n[1-2]", Select: "fast", Partition: "main", Users: []string{"ann", "bob"},
				Groups: []string{"g", "h"}, DenyAccounts: []string{"a"}, Licenses: "matlab:2", Flex: true, Replace: core.ReplaceDown,
			},
			Total: core.Resources{CPUs: 48, Gres: "gpu:a100:4"}, NodeCount: 2, Cores: 24, State: "INACTIVE",
		},
		{Reservation: core.Reservation{Name: "licenses", DenyUsers: []string{"eve"}, Accounts: []string{"b"}, Magnetic: true, Replace: core.ReplaceBusy}},
	} {
		r.Start, r.End, r.Flags = start, start.Add(3*time.Hour), FlagsOfReservation(&r.Reservation)
		lines, record := r.Render(start)
		for at, moment := range map[int]time.Time{3: r.Start, 5: r.End} { // these depend on the time zone
			if lines[0][at] == slurmfmt.Time(moment, start) {
				lines[0][at] = moment.Format(time.Kitchen)
			}
		}
		p.keys(lines)
		p.json(record)
	}
	for _, key := range ReservationKeys {
		p.line(key.Name, key.Member, key.Kind)
	}
	p.line(ReservationRemedy("NO_HOLD_JOBS_AFTER_END"), ReservationRemedy("FLEX"))
	p.json(ReservedParts(map[core.Resources][]string{{CPUs: 2}: {"n10", "n9"}, {Gres: "gpu:1"}: {"a1"}, {CPUs: 4}: {"z1"}}))
	p.compare("reservations")
}
