package eligible_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/topology"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
	part "github.com/rowelhq/rowel/sdk/parts/topology"
)

const (
	tree   = "SwitchName=s1 Nodes=n[1,3]\nSwitchName=s2 Nodes=n[2,4]\nSwitchName=top Switches=s[1-2]\n"
	pairs  = "SwitchName=a Nodes=n[1-2]\nSwitchName=b Nodes=n[3-4]\n"
	blocks = "BlockName=b1 Nodes=n[1-2]\nBlockName=b2 Nodes=n[3-4]\nBlockSizes=2,4\n"
)

// site is a cluster with the nodes n1 to n4, in racks of two.
type site struct {
	t     *testing.T
	store *state.Store
}

func newSite(t *testing.T) *site {
	s := &site{t: t, store: state.New()}
	for n := 1; n <= 4; n++ {
		s.register(n, fmt.Sprint("r", (n+1)/2))
	}
	return s
}

func (s *site) register(n int, rack string) {
	s.apply(core.RegisterNode{Name: fmt.Sprint("n", n), Capacity: core.Resources{CPUs: 1}, Labels: map[string]string{"rack": rack}})
}

func (s *site) apply(command core.Command) {
	s.t.Helper()
	data, err := wire.EncodeCommand(command)
	if err != nil {
		s.t.Fatal(err)
	}
	index := s.store.View().Index() + 1
	results, err := s.store.Apply(index, time.Unix(int64(index), 0), [][]byte{data})
	if refused, isRefused := results[0].(error); err != nil || isRefused {
		s.t.Fatalf("%T: %v, %v", command, err, refused)
	}
}

func (s *site) specify(change func(*core.ClusterSpec)) {
	s.t.Helper()
	spec, seen := s.store.View().Spec()
	change(&spec)
	s.apply(core.ReplaceSpec{Spec: spec, Seen: seen})
}

// define gives the specification topologies from names and texts in turn. The first is the default.
func (s *site) define(namesAndTexts ...string) {
	s.t.Helper()
	s.specify(func(spec *core.ClusterSpec) {
		spec.Topologies = nil
		for pair := range slices.Chunk(namesAndTexts, 2) {
			t, _ := topology.Parse(pair[1]) // flat for an empty text
			t.Name, t.Default = pair[0], spec.Topologies == nil
			spec.Topologies = append(spec.Topologies, t)
		}
	})
}

func (s *site) put(name, text string) {
	s.apply(core.PutFeed{Name: name, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(text))), Content: []byte(text)})
}

// activate installs and activates a policy with the topology part as its main part, or else as an optional one.
func (s *site) activate(main bool, config string) {
	s.t.Helper()
	policy := parts.Policy(sdk.Info{}, parts.Priority(), part.Part())
	if main {
		policy = parts.Policy(sdk.Info{}, part.Part())
	}
	module := []byte(fmt.Sprint(main))
	p := core.Plugin{
		Name: fmt.Sprint("p-", main), Version: "1.0.0", Kind: core.PluginPolicy, ConfigSchema: policy.ConfigSchema,
		SHA256: fmt.Sprintf("%x", sha256.Sum256(module)), Size: uint64(len(module)),
	}
	if s.store.View().Plugin(p.Ref()) == nil {
		s.apply(core.BeginUpload{Upload: "u", SHA256: p.SHA256, Packed: p.Size})
		s.apply(core.UploadPiece{Upload: "u", Data: module})
		s.apply(core.InstallPlugin{Upload: "u", Plugin: p})
	}
	s.apply(core.ActivatePlugin{Plugin: p.Ref(), Config: config})
}

func (s *site) set() *topology.Set { return topology.Of(s.store.View()) }

func (s *site) move(nodes, to string) error {
	names, _ := core.ExpandHosts(nodes)
	stored, err := s.set().CheckPlaces(to, names)
	if err == nil {
		s.apply(core.UpdateNodes{Names: names, Topologies: []string{stored}})
	}
	return err
}

func (s *site) feed(name string) string {
	for _, feed := range s.set().PluginFeeds() {
		if feed.Name == name {
			return string(feed.Content)
		}
	}
	return ""
}

func (s *site) wantDefault(want string) {
	s.t.Helper()
	if got := string(topology.Conf(s.set().Default())); got != want {
		s.t.Errorf("the default topology is\n%swant\n%s", got, want)
	}
}

// wantShared also checks what plugins read.
func (s *site) wantShared(want string) {
	s.t.Helper()
	s.wantDefault(want)
	if got := s.feed(part.Feed); got != want {
		s.t.Errorf("plugins read\n%swant\n%s", got, want)
	}
}

func (s *site) wantWarning(want string) {
	s.t.Helper()
	if got := strings.Join(s.set().Warnings, "\n"); !strings.Contains(got, want) || (want == "" && got != "") {
		s.t.Errorf("got the warnings %q, want %q", got, want)
	}
}

func TestSourcesCountInThePolicysOrder(t *testing.T) {
	s := newSite(t)
	s.wantShared("")
	s.activate(false, `{}`)
	s.wantShared("") // the optional part is not enabled, so the labels mean nothing
	s.activate(false, `{"topology": {}}`)
	s.wantDefault("SwitchName=r1 Nodes=n[1-2]\nSwitchName=r2 Nodes=n[3-4]\nSwitchName=/ Switches=r[1-2]\n")
	s.register(3, "r1")
	s.wantDefault("SwitchName=r1 Nodes=n[1-3]\nSwitchName=r2 Nodes=n4\nSwitchName=/ Switches=r[1-2]\n")

	s.put("topology", pairs)
	s.wantShared(pairs)
	s.define("fabric", tree)
	s.wantShared(tree)
	s.wantWarning("")
}

// migrate returns the policies' settings that are left.
func (s *site) migrate() (left []string) {
	s.t.Helper()
	s.specify(func(spec *core.ClusterSpec) {
		if !topology.MigrateSettings(s.store.View(), spec) {
			s.t.Error("no retired setting was found")
		}
	})
	spec, _ := s.store.View().Spec()
	if topology.MigrateSettings(s.store.View(), &spec) {
		s.t.Error("a retired setting is left")
	}
	for _, slot := range s.store.View().ActiveSlots(core.PluginPolicy) {
		left = append(left, slot.Active.Config)
	}
	return left
}

func TestRetiredSettingsMoveIntoTheSpecification(t *testing.T) {
	conf, _ := json.Marshal(pairs)
	for _, c := range []struct {
		isMain             bool
		config, left, want string
	}{
		{true, `{"conf": ` + string(conf) + `, "mode": "tree"}`, `{"mode":"tree"}`, pairs},
		{false, `{"topology": {"feed": "topology-x"}}`, `{"topology":{}}`, blocks},
		{true, `{"feed": "topology", "mode": "tree"}`, `{"mode":"tree"}`, tree},
	} {
		s := newSite(t)
		s.define("default", tree)
		s.put("topology-x", blocks)
		s.activate(c.isMain, c.config)
		active := s.store.View().ActiveSlots(core.PluginPolicy)[0].Active
		if err := topology.CheckSettings(s.store.View().Plugin(active.PluginRef), c.config); core.CodeOf(err) != "topology_setting_retired" {
			t.Errorf("a new activation with %s: %v", c.config, err)
		}
		if left := s.migrate(); !slices.Equal(left, []string{c.left}) {
			t.Errorf("%s has become %s", c.config, left)
		}
		s.wantShared(c.want)
	}
}

func TestPartitionKeepsTheTopologyOfItsPolicysRetiredSetting(t *testing.T) {
	s := newSite(t)
	s.activate(true, `{}`)
	conf, _ := json.Marshal(map[string]string{"conf": blocks})
	s.specify(func(spec *core.ClusterSpec) {
		own := spec.Plugins[0]
		own.Config = conf
		spec.Partitions = append(spec.Partitions, core.Partition{Name: "gpu", Plugins: []core.PluginUse{own}})
	})
	s.migrate()
	if got := string(topology.Conf(s.set().Partition("gpu"))); got != blocks {
		t.Errorf("the partition has\n%s", got)
	}
	s.wantDefault("SwitchName=r1 Nodes=n[1-2]\nSwitchName=r2 Nodes=n[3-4]\nSwitchName=/ Switches=r[1-2]\n")
}

func TestSourcesWithoutEffectAreReported(t *testing.T) {
	s := newSite(t)
	s.put("topology", "SwitchName=a Nodes=n[1")
	s.wantWarning("the data feed topology is not in use")
	s.define("fabric", tree)
	s.wantWarning("the default policy does not place jobs by topology fabric")
}

func TestAFeedFillsAnEmptyDefault(t *testing.T) {
	s := newSite(t)
	s.specify(func(spec *core.ClusterSpec) { spec.Topologies = []core.Topology{{Name: "fabric", RankNodes: true}} })
	s.put("topology", `{"n[1-2]": "row 1/a", "n3": "row 1/b"}`)
	s.wantDefault("SwitchName=row_1 Switches=row_1/a,row_1/b\nSwitchName=row_1/a Nodes=n[1-2]\nSwitchName=row_1/b Nodes=n3\n")
	all := s.set().Spec(s.store.View().Rules()).Topologies
	if got := s.set().Default(); got.Name != "fabric" || !got.RankNodes || len(all) != 1 {
		t.Errorf("got %+v among %d", got.Topology, len(all))
	}
}

func TestPartitionsHaveTheirOwnTopologies(t *testing.T) {
	s := newSite(t)
	s.define("fabric", tree, "nvlink", blocks, "none", "")
	s.specify(func(spec *core.ClusterSpec) {
		spec.Partitions = []core.Partition{
			{Name: "a", Default: true}, {Name: "b", Topology: "nvlink"}, {Name: "c", Topology: "none"}, {Name: "d", Topology: "fabric"},
		}
	})
	var feeds map[string]string
	if err := json.Unmarshal([]byte(s.feed(part.PartitionsFeed)), &feeds); err != nil || len(feeds) != 2 {
		t.Fatalf("got %v, %v", feeds, err)
	}
	if s.feed(feeds["b"]) != blocks || feeds["c"] != "" || s.set().Partition("b").Name != "nvlink" || s.set().Partition("d").Name != "fabric" {
		t.Errorf("the partitions have the feeds %v", feeds)
	}
	if got, want := s.feed(part.NodesFeed), `{"n1":["top","s1"],"n2":["top","s2"],"n3":["top","s1"],"n4":["top","s2"]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if err := s.move("n1", "nvlink:b2"); err != nil {
		t.Fatal(err)
	}
	s.wantShared(strings.Replace(tree, "n[1,3]", "n3", 1)) // as in Slurm, it leaves the topologies that it does not name
	if got := s.feed(feeds["b"]); !strings.Contains(got, "b2 Nodes=n[1,3-4]") {
		t.Errorf("the blocks are\n%s", got)
	}
}

func TestNodesMoveInTheSpecificationsTopologyAndInAFeeds(t *testing.T) {
	for name, prepare := range map[string]func(*site){
		"specification": func(s *site) { s.define("default", tree) },
		"feed":          func(s *site) { s.put("topology", tree) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			prepare(s)
			for to, want := range map[string]core.Code{
				"s1": "node_topology_invalid", "default:s1,default:s2": "node_topology_invalid", "default:top:x:x": "node_topology_invalid",
				"other:s1": "topology_not_found", "default:s9": "topology_unit_not_found", "default:s9:s1": "topology_unit_not_found",
				"default:top": "topology_unit_not_leaf", "default:s2:s9": "topology_unit_has_nodes",
			} {
				if err := s.move("n1", to); core.CodeOf(err) != want {
					t.Errorf("%s: got %v, want %s", to, err, want)
				}
			}
			for _, move := range [][2]string{{"n1", "default:top:mid:new"}, {"n3", "default:new"}, {"n1", core.NoTopology}} {
				if err := s.move(move[0], move[1]); err != nil {
					t.Fatal(err)
				}
			}
			// s1 is empty, and n3 keeps the switches that n1 has added.
			s.wantShared("SwitchName=s2 Nodes=n[2,4]\nSwitchName=top Switches=s2,mid\nSwitchName=mid Switches=new\nSwitchName=new Nodes=n3\n")
			if err := s.move("n[1,3]", ""); err != nil {
				t.Fatal(err)
			}
			s.wantShared(tree)
		})
	}
}

func TestANodeWhoseSwitchIsGoneIsReported(t *testing.T) {
	s := newSite(t)
	s.define("default", tree)
	if err := s.move("n1", "default:s2"); err != nil {
		t.Fatal(err)
	}
	s.define("default", pairs)
	s.wantShared("SwitchName=a Nodes=n2\nSwitchName=b Nodes=n[3-4]\n")
	s.wantWarning("no longer has the switch or block of n1")
	s.apply(core.RemoveNodes{Names: []string{"n1"}})
	s.wantShared(pairs)
}

func TestUnrelatedEntriesKeepTheSet(t *testing.T) {
	s := newSite(t)
	s.define("default", tree)
	before := s.set()
	s.register(1, "r1")
	s.apply(core.UpdateNodes{Names: []string{"n1"}, Comments: []string{"new fan"}})
	if s.set() != before {
		t.Error("the topology was derived again")
	}
}

func TestRequestsThatNoBlockCouldHoldGetSlurmsAnswers(t *testing.T) {
	s := newSite(t)
	for n := 5; n <= 8; n++ {
		s.register(n, "")
	}
	s.define("default", "BlockName=b1 Nodes=n[1,3]\nBlockName=b2 Nodes=n[2,4]\nBlockName=b3 Nodes=n[5-7]\nBlockSizes=2,4")
	why := func(least, most uint32, terms core.Terms) core.Code {
		job := core.JobSpec{Partition: core.DefaultPartition, Nodes: least, MaxNodes: most, Tasks: max(least, most), CPUsPerTask: 1, Terms: &terms}
		return s.set().WhyInfeasible(s.store.View().Rules(), job, s.store.View().Nodes()).Code()
	}
	segment := func(size string) core.Terms { return core.Terms{Hints: core.Hints{"segment=" + size}} }
	if got := why(4, 0, segment("4")); got != "" {
		t.Errorf("a policy that ignores blocks would start the job, but got %s", got)
	}
	s.activate(true, "{}")
	for i, test := range [][2]core.Code{
		{why(4, 0, segment("4")), "infeasible_segment_size"},
		{why(3, 0, segment("2")), "infeasible_segment_count"},
		{why(3, 4, segment("2")), ""},
		{why(8, 0, segment("2")), "infeasible_segments"},
		{why(6, 0, segment("2")), ""},
		{why(2, 0, core.Terms{NodeList: "n1,n2"}), "infeasible_block"},
		{why(3, 0, core.Terms{NodeList: "n1,n2,n5"}), "infeasible_block"},
		{why(2, 0, core.Terms{Exclude: "n1,n2,n5,n6"}), "infeasible_block"},
		{why(4, 0, core.Terms{}), ""},
		{why(8, 0, core.Terms{}), ""},
	} {
		if test[0] != test[1] {
			t.Errorf("case %d: got %q, want %q", i, test[0], test[1])
		}
	}
}

func FuzzTopologyPlaces(f *testing.F) {
	f.Add("default:top:a:b")
	f.Add("default:s1,x:y")
	f.Fuzz(func(t *testing.T, text string) {
		s := newSite(t)
		s.define("default", tree)
		if len(text) > 200 || s.move("n1", text) != nil || text == "" || text == core.NoTopology {
			return
		}
		network := s.set().Default()
		if leaf := network.Leaf("n1"); leaf < 0 || !strings.HasSuffix(text, ":"+network.Units[leaf].Name) {
			t.Errorf("%q was accepted, and the topology is\n%s", text, topology.Conf(network))
		}
	})
}

func TestPluginsGetTheTopologyFeedAsUTF8(t *testing.T) {
	s := newSite(t)
	s.activate(true, "")
	s.put(part.Feed, "\xfe\xff\x00"+strings.Join(strings.Split(pairs, ""), "\x00")) // UTF-16
	feeds := s.set().PluginFeeds()
	at := slices.IndexFunc(feeds, func(feed *core.Feed) bool { return feed.Name == part.Feed })
	if at < 0 || string(feeds[at].Content) != pairs || len(s.set().Warnings) > 0 {
		t.Errorf("got the feeds %v and the warnings %q", feeds, s.set().Warnings)
	}
}
