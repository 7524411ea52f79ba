package activation

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/fair"
	"github.com/rowelhq/rowel/sdk/parts/topology"
)

func inventoryOf(spec core.ClusterSpec, nodes int) *Inventory {
	spec.Normalize()
	in := &Inventory{Rules: cluster.New(&spec), Feeds: []string{"carbon"}, Checks: []string{"disk"}}
	for i := range nodes {
		in.Nodes = append(in.Nodes, &core.Node{
			Name: fmt.Sprintf("n%02d", i+1), Labels: map[string]string{"rack": "r1"}, Capacity: core.Resources{Gres: "gpu:a100:2"},
		})
	}
	return in
}

func fullInventory() *Inventory {
	return inventoryOf(core.ClusterSpec{
		Partitions: []core.Partition{{Name: "gpu"}}, QOS: []core.QOS{{Name: "normal"}}, Accounts: []core.Account{{Name: "physics"}},
		Users: []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "physics"}}}}, Licenses: "matlab:2",
		Reservations: []core.Reservation{{Name: "course", Nodes: "n01"}}, Nodes: []core.NodeSpec{{Nodes: "n02", Features: []string{"ssd"}}},
	}, 3)
}

func warningsFor(in *Inventory, schema, config string) string {
	command := core.ActivatePlugin{Plugin: mode, Config: config, Grants: []string{"command:notify", "node-command:test"}}
	return strings.ReplaceAll(strings.Join(in.UnknownNames(schema, command), "\n"), "plugin mode@1.0.0: key ", "")
}

func listOf(kind string) string {
	return `{"properties": {"k": {"items": {"x-rowel-name": "` + kind + `"}}}}`
}

func TestEachKindOfNameIsChecked(t *testing.T) {
	cases := map[string]struct{ known, unknown, want string }{
		"node":            {`"n01", ""`, `"n[01-02]"`, `node "n[01-02]": it takes single names, not host lists`},
		"hostlist":        {`"n[01-02],n03"`, `"n[02-05]", "n06"`, `node "n[04-06]"`},
		"partition":       {`"gpu"`, `"gup"`, `partition "gup": did you mean "gpu"?`},
		"account":         {`"physics"`, `"Physics"`, `account "Physics": did you mean "physics"?`},
		"defined-account": {`"physics"`, `"art"`, `account "art"`},
		"qos":             {`"normal"`, `"a", "b", "c", "d", "e", "f", "f"`, `QOS "a", "b", "c", "d", "e" and 1 more`},
		"user":            {`"ann", "root"`, `"bob"`, `user "bob"`},
		"reservation":     {`"course"`, `"\u001b"`, `reservation "\x1b"`},
		"license":         {`"matlab"`, `"ansys"`, `license "ansys"`},
		"check":           {`"disk"`, `"load"`, `active health check "load"`},
		"feed":            {`"carbon"`, `"prices"`, `data feed "prices"`},
		"gres":            {`"gpu", "gpu:a100"`, `"fpga"`, `generic resource "fpga"`},
		"feature":         {`"ssd", "rack=r1"`, `"rack=r2"`, `node feature "rack=r2"`},
		"label":           {`"rack"`, `"zone"`, `node label "zone"`},
		"command":         {`"notify"`, `"test"`, `command "test": add the grant "command:test"`},
		"node-command":    {`"test"`, `"tset"`, `command "tset": did you mean "test"?`},
	}
	manual, err := os.ReadFile("../../docs/plugins/names.md")
	if err != nil {
		t.Fatal(err)
	}
	for kind := range nameKinds {
		test := cases[kind]
		if got := warningsFor(fullInventory(), listOf(kind), `{"k": [`+test.known+`]}`); got != "" {
			t.Errorf("%s: %s", kind, got)
		}
		got := warningsFor(fullInventory(), listOf(kind), `{"k": [`+test.known+", "+test.unknown+`]}`)
		if want := `"k" names the unknown ` + test.want; got != want {
			t.Errorf("%s:\n got %s\nwant %s", kind, got, want)
		}
		if !strings.Contains(string(manual), "`"+kind+"`") {
			t.Errorf("the manual lacks %s", kind)
		}
	}
}

func TestNamesAreFoundWhereverTheSchemaPutsThem(t *testing.T) {
	const name = `{"x-rowel-name": "partition"}`
	for _, test := range []struct{ schema, config, want string }{
		{`{"propertyNames": ` + name + `, "properties": {"all": {}}}`, `{"x": 1, "gpu": 1, "all": 1}`, `"*" names the unknown partition "x"`},
		{`{"additionalProperties": {"properties": {"p": ` + name + `}}}`, `{"a": {"p": "x"}, "b": {"p": "y"}}`, `"*.p" names the unknown partition "x", "y"`},
		{`{"patternProperties": {"^p": ` + name + `}}`, `{"p1": "x", "q": "y"}`, `"*" names the unknown partition "x"`},
		{`{"prefixItems": [{}], "items": ` + name + `}`, `["x", "y"]`, `"*" names the unknown partition "y"`},
		{`{"items": [` + name + `]}`, `["x", "y"]`, `"*" names the unknown partition "x"`},
		{`{"items": {"anyOf": [{"const": "all"}, ` + name + `]}}`, `["all", "x", {}, 1]`, `"*" names the unknown partition "x"`},
		{`{"x-rowel-name": "none", "items": ` + name + `}`, `["x"]`, ""},
		{`{"items": {"x-rowel-name": "nodes"}}`, `["x"]`, `"*" cannot be checked: its schema has the invalid annotation "nodes"`},
		{listOf("hostlist"), `{"k": ["n[1-"]}`, `"k" names the unknown node "n[1-"`},
		{listOf("node"), `{"k": ["n2"]}`, `"k" names the unknown node "n2": did you mean "n02"?`},
	} {
		if got := warningsFor(fullInventory(), test.schema, test.config); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", test.schema, got, test.want)
		}
	}
}

func TestShippedPluginsHaveTheirNamesChecked(t *testing.T) {
	schemas := map[string]string{"fair": parts.Policy(sdk.Info{}, fair.Part(), topology.Part()).Info.ConfigSchema}
	schemas["text"] = `{"type": "string", "x-rowel-name": "hostlist", "x-rowel-extract": "(?im)^[^#\\n]*\\bnodes *= *\"?([\\w\\[\\]-]+)"}`
	for _, name := range plugin.ShippedNames() {
		schemas[name] += plugin.ShippedOutline(name).ConfigSchema
		for _, match := range regexp.MustCompile(nameKeyword+`": *"(.*?)"`).FindAllStringSubmatch(schemas[name], -1) {
			if _, valid := nameKinds[match[1]]; !valid && match[1] != "none" {
				t.Errorf("%s has the invalid annotation %q", name, match[1])
			}
		}
	}
	for _, test := range []struct{ plugin, config, want string }{
		{"limits", `{"partitions": {"gpu": {}, "x": {}}}`, `partition "x"`},
		{"budget", `{"accounts": {"physics": {"cpu_hours": 1}, "x": {}}}`, `account "x"`},
		{"power", `{"exclude_nodes": ["n[01-02]", "c[1-2]"], "failure_command": "notify"}`, `node "c[1-2]"`},
		{"heal", `{"checks": ["disk", "x"], "test_command": "test"}`, `active health check "x"`},
		{"idle", `{"partitions": ["gpu"], "exempt_users": ["x"]}`, `user "x"`},
		{"gpu-count", `{"nodes": {"n01": 1, "x": 1}}`, `node "x"`},
		{"fair", `{"users": {"ann": {}, "x": {}}}`, `user "x"`},
		{"text", `"# Nodes=old\nSwitchName=a Nodes=n[01-04] # Nodes=old\nSwitchName=b nodes=\"n05\""`, `node "n[04-05]"`},
	} {
		if got := warningsFor(fullInventory(), schemas[test.plugin], test.config); !strings.HasSuffix(got, "names the unknown "+test.want) {
			t.Errorf("%s %s: got %q, want %s", test.plugin, test.config, got, test.want)
		}
	}
}

func TestUndefinedAccountsAreOnlyMentionedToTheOperator(t *testing.T) {
	in := inventoryOf(core.ClusterSpec{}, 1)
	if got := warningsFor(in, listOf("account"), `{"k": ["x"]}`); got != "" {
		t.Errorf("status: %s", got)
	}
	if got := warningsFor(in, listOf("defined-account"), `{"k": ["x"]}`); got == "" {
		t.Error("an account that must be defined is not reported")
	}
	in.Interactive = true
	if got := warningsFor(in, listOf("account"), `{"k": ["x"]}`); !strings.Contains(got, "cannot be checked") {
		t.Errorf("command: %q", got)
	}
}

func TestHealthCheckThatSelectsNoNodeIsReported(t *testing.T) {
	for selector, want := range map[string]int{"ssd": 0, "rack=r1": 0, "sdd": 1} {
		if got := fullInventory().UnknownNames("", core.ActivatePlugin{Routine: core.Routine{Select: selector}}); len(got) != want {
			t.Errorf("%s: %q", selector, got)
		}
	}
}

func TestNameWatcherFollowsTheCluster(t *testing.T) {
	s := &site{t: t, store: state.New()}
	var watcher NameWatcher
	now := time.Now()
	expect := func(want ...string) {
		t.Helper()
		if got := watcher.Warnings(s.store.View(), now); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	partitions := func(list ...core.Partition) {
		spec, seen := s.store.View().Spec()
		spec.Partitions = list
		s.apply(core.ReplaceSpec{Spec: spec, Seen: seen})
	}
	const warning = `plugin mode@1.0.0: key "k" names the unknown partition "late"`
	module := []byte("module")
	s.install(core.Plugin{Name: mode.Name, Version: mode.Version, Kind: core.PluginPolicy, SHA256: digest(module), ConfigSchema: listOf("partition")}, module)
	expect()
	s.apply(core.ActivatePlugin{Plugin: mode, Config: `{"k": ["late"]}`})
	expect(warning)
	partitions(core.Partition{Name: "late"})
	expect()
	partitions()
	expect(warning)
	s.apply(core.DeactivatePlugin{Name: mode.Name})
	expect()
	s.apply(core.ActivatePlugin{Plugin: mode, Partition: core.ShadowSlot, Config: `{"k": ["late"]}`})
	expect("shadow " + warning)
}

func FuzzUnknownNames(f *testing.F) {
	f.Add(listOf("hostlist"), `{"k": ["n[1-9]"]}`)
	f.Add(`{"anyOf": [{"enum": [{}], "const": []}, {"x-rowel-name": "node", "x-rowel-extract": "("}]}`, `"a"`)
	f.Add(`{"x-rowel-name": "node", "x-rowel-extract": "a(b)?"}`, `"a\n"`)
	f.Fuzz(func(t *testing.T, schema, config string) {
		for _, warning := range fullInventory().UnknownNames(schema, core.ActivatePlugin{Config: config}) {
			if strings.ContainsAny(warning, "\n\x1b") {
				t.Errorf("unprintable warning %q", warning)
			}
		}
	})
}

func BenchmarkUnknownNamesAmong10000Nodes(b *testing.B) {
	in := inventoryOf(core.ClusterSpec{}, 10_000)
	const schema = `{"properties": {"n": {"x-rowel-name": "hostlist"}, "l": {"x-rowel-name": "label"}}}`
	for b.Loop() {
		in.known = nil
		warningsFor(in, schema, `{"n": "n[01-10010]", "l": "zone"}`)
	}
}
