package topology

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

type job = sdktest.Job

const (
	tree   = "SwitchName=s0 Nodes=n[0-3]\nSwitchName=s1 Nodes=n[4-7]\nSwitchName=s2 Nodes=n[8-11]\nSwitchName=top Switches=s[0-2]\n"
	blocks = "BlockName=a Nodes=n[0-3]\nBlockName=b Nodes=n[4-7]\nBlockName=c Nodes=n[8-11]\nBlockSizes=4,8\n"
)

// fragmented has three leaves of four nodes, with 3, 2 and 3 free. The last leaf is the first to become empty.
func fragmented(feed string) *sdktest.Cluster {
	return sdktest.New().Nodes(12, 1, 0).Data(new(abi.Data).PutFeed("topology", []byte(feed), sdktest.Now)).
		Run(job{ID: 90, Limit: 2 * time.Hour}, 0, 4, 5).Run(job{ID: 91, Limit: time.Hour, Preempt: abi.PreemptCancel}, 8)
}

func propose(t *testing.T, c *sdktest.Cluster, config string) *sdktest.Result {
	t.Helper()
	return sdktest.Propose(t, c, parts.Policy(sdk.Info{}, Part(), parts.PackGPU()), config)
}

func wantReason(t *testing.T, r *sdktest.Result, want string) {
	t.Helper()
	if len(r.Plan.Reasons) != 1 || !strings.Contains(r.Plan.Reasons[0], want) {
		t.Errorf("got the reasons %q, want %q", r.Plan.Reasons, want)
	}
}

func oneSwitch(wait string) map[string]string {
	return map[string]string{"switches": "1", "switches-wait": wait}
}

func TestEverySourceGivesTheFewestAndTightestLeaves(t *testing.T) {
	labelled := fragmented("").Data(nil).Label("tor", "a", 0, 1, 2, 3).Label("tor", "b", 4, 5, 6, 7).Label("tor", "c", 8, 9, 10, 11)
	for config, c := range map[string]*sdktest.Cluster{
		`{}`:                  fragmented(tree),
		`{"mode": "tree"}`:    fragmented(`{"n[0-3]": "x/a", "n[4-7]": "x/b", "n[8-11]": "y/a"}`),
		`{"labels": ["tor"]}`: labelled,
	} {
		propose(t, c.Queue(job{ID: 1, Nodes: 2}, job{ID: 2, Nodes: 4}), config).Starts(1, 6, 7).Starts(2, 1, 2, 3, 9)
	}
}

func TestSwitchCountIsReservedAndBackfilled(t *testing.T) {
	for _, config := range []string{`{}`, `{"backfill": "conservative"}`} {
		r := propose(t, fragmented(tree).Queue(
			job{ID: 1, Nodes: 4, Hints: oneSwitch("86400")},
			job{ID: 2, Nodes: 6, Limit: 2 * time.Hour},
			job{ID: 3, Nodes: 8, Limit: time.Hour},
		), config).Reserves(1, time.Hour, 8, 9, 10, 11).Starts(3)
		wantReason(t, r, "waiting for 4 nodes on one leaf switch")
	}
}

func TestSwitchCountExpires(t *testing.T) {
	c := fragmented(tree).Queue(job{ID: 1, Nodes: 4, Hints: oneSwitch("600"), Waited: time.Minute})
	propose(t, c, `{}`).Reserves(1, 9*time.Minute, 1, 2, 3, 6)
	propose(t, c, `{"max_switch_wait_seconds": 60}`).Starts(1)
}

func TestBlocksAreEnforcedUnlessTheJobHasSegments(t *testing.T) {
	r := propose(t, fragmented(blocks).Queue(job{ID: 1, Nodes: 4}), `{}`).Reserves(1, time.Hour, 8, 9, 10, 11)
	wantReason(t, r, "waiting for 4 nodes in one block")
	propose(t, fragmented(blocks).Queue(job{ID: 1, Nodes: 6}), `{}`).Reserves(1, 2*time.Hour, 0, 1, 2, 3, 4, 5)
	propose(t, fragmented(blocks).Queue(job{ID: 1, Nodes: 6, Hints: map[string]string{"segment": "2"}}), `{}`).
		Starts(1, 1, 2, 6, 7, 9, 10)
}

func TestImpossibleJobsGetAReasonAndBlockNothing(t *testing.T) {
	for _, test := range [][3]string{
		{blocks, "4", "not a multiple of --segment=4"},
		{blocks, "6", "cannot provide 6 nodes in segments of 6"},
		{blocks, "x", `invalid hint segment="x"`},
		{tree[:strings.Index(tree, "SwitchName=top")], "0", "cannot provide 6 nodes in one switch fabric"},
		{"\nSwitchName=s Nodes=n[1-", "2", "invalid feed topology: line 2: invalid host list"},
	} {
		c := fragmented(test[0]).Queue(job{ID: 1, Nodes: 6, Hints: map[string]string{"segment": test[1]}}, job{ID: 2, Nodes: 3})
		wantReason(t, propose(t, c, `{"backfill": "none"}`).Starts(2), test[2])
	}
}

func TestUnlistedNodesAreTheLastResort(t *testing.T) {
	const partial = "SwitchName=s Nodes=n[8-11],absent"
	propose(t, fragmented(partial).Queue(job{ID: 1, Nodes: 2}, job{ID: 2, Nodes: 6}), `{}`).Starts(1, 9, 10).Starts(2)
}

func TestPreemptionAndScoresRespectTheTopology(t *testing.T) {
	propose(t, fragmented(blocks).Queue(job{ID: 1, Nodes: 4, Tier: 1}), `{}`).Preempts(1, []uint64{91}, 8, 9, 10, 11)
	c := fragmented(tree).Offer("gpu:1", 1).Queue(job{ID: 1, Nodes: 2}, job{ID: 2, Nodes: 2})
	propose(t, c, `{"pack-gpu": {}}`).Starts(2, 2, 3)
}

func TestConfSpellings(t *testing.T) {
	want, _ := parse("SwitchName=a Nodes=r1n09,r1n10,r2n09,r2n10,x\nSwitchName=t Switches=a")
	for _, text := range []string{
		"\ufeff# fabric\r\n\r\nswitchname=a\tNODES=r[1-2]n[09-10],x LinkSpeed=100 # leaf\r\nSWITCHNAME=t switches=a\r\n",
		"SwitchName=t Switches=a\nSwitchName = a \\ \n  Nodes = r[1,2]n[09,10],\\\r\n   x\\",
		"SwitchName=\"a\" Nodes=\"r[1-2]n[09-10] x\"\nSwitchName=t Switches=a\nSwitchName=u Switches=a",
	} {
		if got, err := parse(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v", text, got, err)
		}
	}
}

var malformed = map[string]string{
	"# nothing":                       "no SwitchName",
	"SwitchName=a Node=n1":            `line 1: unknown parameter "Node"`,
	"SwitchName=a Nodes=n Switches=b": "needs either Nodes or Switches",
	"SwitchName=a Switches=b":         `undefined switch "b"`,
	"SwitchName=a Switches=a":         "its own descendant",
	"SwitchName=a Nodes=n[2-1]":       "ascending range",
	"BlockName=a Nodes=[0-999999999]": "more than 262144 names",
	tree + "SwitchName=s1 Nodes=x":    `line 5: "s1" is already defined on line 2`,
	tree + blocks:                     "cannot be mixed",
	blocks + "BlockName=d Nodes=n1":   `already in block "a"`,
	blocks + "BlockSizes=4,12":        "power of two",
	`{"n1": "a", "n2": "a/b"}`:        "like the first",
	`{"n1": 3}`:                       "expected a path",
}

func TestMalformedTopologiesAreExplained(t *testing.T) {
	for text, want := range malformed {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzFeed(f *testing.F) {
	for _, text := range []string{tree, blocks, `{"n[0-5]": "a/b"}`, "{}", "SwitchName=a Switches=,"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c := fragmented(text).Queue(job{ID: 1}, job{ID: 2, Nodes: 3, Hints: oneSwitch("9")}, job{ID: 3, Nodes: 5})
		propose(t, c, `{}`).Starts(1)
	})
}

func TestSegmentsAreSpreadOrConsolidated(t *testing.T) {
	segments := func(option string) job {
		return job{ID: 1, Nodes: 4, Hints: map[string]string{"segment": "2", option: "1"}}
	}
	idle := sdktest.New().Nodes(12, 1, 0).Data(new(abi.Data).PutFeed(Feed, []byte(blocks), sdktest.Now))
	propose(t, idle.Queue(segments("spread-segments")), `{}`).Starts(1, 0, 1, 4, 5)
	propose(t, fragmented(blocks).Queue(segments("neither")), `{}`).Starts(1)
	propose(t, fragmented(blocks).Queue(segments("consolidate-segments")), `{}`).Reserves(1, time.Hour, 8, 9, 10, 11)
}

func TestAnEmptySwitchChangesNoPlacement(t *testing.T) {
	text := "SwitchName=spare\n" + strings.Replace(tree, "s[0-2]", "s[0-2],spare", 1)
	propose(t, fragmented(text).Queue(job{ID: 1, Nodes: 2}, job{ID: 2, Nodes: 4}), `{}`).Starts(1, 6, 7).Starts(2, 1, 2, 3, 9)
}
