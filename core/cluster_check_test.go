package core

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func number(n uint32) *uint32 { return &n }

// fullSpec returns a valid specification with one of everything.
func fullSpec() ClusterSpec {
	day := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	s := ClusterSpec{
		Partitions: []Partition{
			{Name: "gpu", Select: "a100|h100", MaxTime: Duration(24 * time.Hour), Allow: Access{Accounts: []string{"physics"}}, QOS: "long"},
			{Name: "cpu", Default: true, Nodes: "n[1-64]", Plugins: []PluginUse{{Name: "strict", Version: "1.0.0"}}},
		},
		QOS: []QOS{{Name: "long"}, {Name: "debug", Preempts: []string{"long"}, Limits: Limits{PerUser: Bounds{Jobs: number(2)}}}},
		Accounts: []Account{
			{Name: "science", QOS: []string{"long", "debug"}, DefaultQOS: "long"}, {Name: "physics", Parent: "science"},
		},
		Users:    []User{{Name: "ann", Accounts: []Membership{{Account: "physics", Limits: Limits{Group: Bounds{CPUs: number(8)}}}}}},
		Licenses: "ansys:3,matlab:2",
		Nodes:    []NodeSpec{{Nodes: "n[1-9]", Features: []string{"a100", "rack=r1"}, Weight: 3}},
		Reservations: []Reservation{
			{Name: "course", Start: day, End: day.Add(time.Hour), Nodes: "n[1-2]", Users: []string{"ann"}},
			{Name: "power", Start: day, End: day.Add(time.Hour), Nodes: AllNodes, Maintenance: true},
		},
	}
	s.Normalize()
	return s
}

func TestCheckTakesReasonableSpec(t *testing.T) {
	empty := ClusterSpec{}
	empty.Normalize()
	full := fullSpec()
	for _, s := range []*ClusterSpec{&empty, &full} {
		if err := s.Validate(); err != nil {
			t.Error(err)
		}
	}
}

func TestCheckNamesThePlaceOfEveryProblem(t *testing.T) {
	for _, c := range []struct {
		says   string
		change func(*ClusterSpec)
	}{
		{"partition.gpu.default: another partition is already the default", func(s *ClusterSpec) { s.Partitions[0].Default, s.Partitions[1].Default = true, true }},
		{"partition: no default partition", func(s *ClusterSpec) { s.Partitions[0].Default = false }},
		{`partition.gpu.nodes: node list "g[1-": a bracket`, func(s *ClusterSpec) { s.Partitions[1].Nodes = "g[1-" }},
		{"partition.gpu.select: invalid selector \"[a|b]\"", func(s *ClusterSpec) { s.Partitions[1].Select = "[a|b]" }},
		{`partition.gpu.state: invalid value "off": valid values are up,`, func(s *ClusterSpec) { s.Partitions[1].State = "off" }},
		{"partition.gpu.time_limit: 25h is more than max_time, 24h", func(s *ClusterSpec) { s.Partitions[1].TimeLimit = Duration(25 * time.Hour) }},
		{"partition.gpu.min_nodes: 3 is more than", func(s *ClusterSpec) { s.Partitions[1].MinNodes, s.Partitions[1].MaxNodes = 3, 2 }},
		{`partition.gpu.allow.accounts: account "x" does not exist`, func(s *ClusterSpec) { s.Partitions[1].Allow.Accounts = []string{"x"} }},
		{`partition.gpu.deny.users: user "x" does not exist`, func(s *ClusterSpec) { s.Partitions[1].Deny.Users = []string{"x"} }},
		{"partition.cpu.plugin: 2 policies", func(s *ClusterSpec) {
			s.Partitions[0].Plugins = []PluginUse{{Name: "a", Version: "1"}, {Name: "b", Version: "1"}}
		}},
		{"partition.a b: invalid name \"a b\"", func(s *ClusterSpec) { s.Partitions[0].Name = "a b" }},
		{"qos.long: duplicate block", func(s *ClusterSpec) { s.QOS = append(s.QOS, QOS{Name: "long"}) }},
		{"qos.debug.preempts: a QOS cannot preempt itself", func(s *ClusterSpec) { s.QOS[0].Preempts = []string{"debug"} }},
		{"qos.long.limits.group.wall: is a per-job limit", func(s *ClusterSpec) { s.QOS[1].Limits.Group.Wall = Duration(time.Hour) }},
		{"qos.long.limits.per_job: jobs and submitted", func(s *ClusterSpec) { s.QOS[1].Limits.PerJob.Jobs = number(1) }},
		{"account.science.parent: the account hierarchy has a cycle", func(s *ClusterSpec) { s.Accounts[1].Parent = "physics" }},
		{`account.science.default_qos: "debug" is not in the account's qos list`, func(s *ClusterSpec) { s.Accounts[1].QOS, s.Accounts[1].DefaultQOS = []string{"long"}, "debug" }},
		{"user.ann: has no account", func(s *ClusterSpec) { s.Users[0].Accounts = nil }},
		{"user.ann.account.physics.limits.per_user: is not valid in a user's own limits", func(s *ClusterSpec) { s.Users[0].Accounts[0].Limits.PerUser.CPUs = number(1) }},
		{"licenses: generic resources \"b:1,a:1\" are not in their canonical form", func(s *ClusterSpec) { s.Licenses = "b:1,a:1" }},
		{`node.n[1-9].features: invalid feature "a&b"`, func(s *ClusterSpec) { s.Nodes[0].Features = []string{"a&b"} }},
		{"reservation.power: overlaps on node n1 with reservation course", func(s *ClusterSpec) {
			s.Reservations[1].Maintenance, s.Reservations[1].Users = false, []string{"ann"}
		}},
		{"reservation.course.end: 2026-07-01T00:00:00Z is not after the start", func(s *ClusterSpec) { s.Reservations[0].End = s.Reservations[0].Start }},
		{"reservation.course: has no users or accounts", func(s *ClusterSpec) { s.Reservations[0].Users = nil }},
		{"priority.max_age: invalid duration 1.5s", func(s *ClusterSpec) { s.Priority.MaxAge = Duration(1500 * time.Millisecond) }},
		{"plugin.a.source: is not pinned", withSource("oci://r.example/a:1", "")},
		{"plugin.a.source: is not pinned", withSource("https://r.example/a@sha256:"+strings.Repeat("a", 64), "")},
		{"plugin.a.source: must be a path", withSource("ftp://r.example/a.wasm", strings.Repeat("a", 64))},
		{"plugin.a.source: must not contain credentials", withSource("https://ann:secret@r.example/a.wasm", strings.Repeat("a", 64))},
		{"plugin.a.sha256: invalid SHA-256", withSource("a.wasm", "abc")},
		{"plugin.limits: requires a name and a version", func(s *ClusterSpec) { s.Plugins = []PluginUse{{Name: "limits"}} }},
	} {
		t.Run(c.says, func(t *testing.T) {
			s := fullSpec()
			c.change(&s)
			err := s.Validate()
			if KindOf(err) != Invalid || !slices.ContainsFunc(strings.Split(err.Error(), "\n"), func(line string) bool { return strings.HasPrefix(line, c.says) }) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestSpecComesBackFromJSON(t *testing.T) {
	s := fullSpec()
	text, err := json.Marshal(&s)
	if err != nil {
		t.Fatal(err)
	}
	var again ClusterSpec
	if err := json.Unmarshal(text, &again); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(s, again); diff != "" {
		t.Error(diff)
	}
}

func TestDurationsAreWrittenWithoutZeroParts(t *testing.T) {
	for text, d := range map[string]time.Duration{
		"0s": 0, "30s": 30 * time.Second, "10m": 10 * time.Minute, "1h30m": 90 * time.Minute, "24h": 24 * time.Hour, "1h0m1s": time.Hour + time.Second,
	} {
		var back Duration
		if got := Duration(d).String(); got != text || back.UnmarshalText([]byte(text)) != nil || back != Duration(d) {
			t.Errorf("%v is written %q and read %v, want %q", d, got, back, text)
		}
	}
}

func withSource(source, pin string) func(*ClusterSpec) {
	return func(s *ClusterSpec) { s.Plugins = []PluginUse{{Name: "a", Version: "1", Source: source, SHA256: pin}} }
}
