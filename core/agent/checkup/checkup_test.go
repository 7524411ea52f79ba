package checkup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"aead.dev/minisign"
	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// moody returns a check that does what the kernel's release tells it to.
func moody(t *testing.T) []byte { return testguest.Module(t, "test/testdata/checks/moody") }

// codeOfMoody is a directory that has its machine code.
var codeOfMoody string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "rowel-checkup-test")
	if err != nil {
		panic(err)
	}
	codeOfMoody = filepath.Join(dir, codeDir)
	if err := os.Mkdir(codeOfMoody, 0o700); err != nil {
		panic(err)
	}
	code := m.Run()
	if err := goleak.Find(); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

// node is a Checkup on a machine whose kernel is what the test says.
type node struct {
	*Checkup
	t       *testing.T
	kernel  atomic.Value // string
	fetched atomic.Int32
	broken  atomic.Bool // no controller answers
}

func newNode(t *testing.T, change func(*Config)) *node {
	t.Helper()
	n, module := &node{t: t}, moody(t)
	n.kernel.Store("fit")
	config := Config{
		Node: "n1", Dir: t.TempDir(), Limits: plugin.Limits{Fuel: 50e6, Strikes: 2}, Logger: hclog.NewNullLogger(),
		Fetch: func(context.Context, *core.Activation) ([]byte, error) {
			n.fetched.Add(1)
			if n.broken.Load() {
				return nil, errors.New("nobody answers")
			}
			return module, nil
		},
		Facts: func(context.Context) abi.Facts { return abi.Facts{Kernel: n.kernel.Load().(string)} },
	}
	if change != nil {
		change(&config)
	}
	if err := os.Symlink(codeOfMoody, filepath.Join(config.Dir, codeDir)); err != nil && !errors.Is(err, os.ErrExist) {
		t.Fatal(err)
	}
	var err error
	if n.Checkup, err = New(config); err != nil {
		t.Fatal(err)
	}
	n.pace = pace{spread: time.Millisecond, retry: 20 * time.Millisecond, again: 5 * time.Millisecond}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); n.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	return n
}

// order is what the leader says of the check. One that has the node to itself is asked all the
// time.
func order(t *testing.T, index uint64, change ...func(*Order)) Order {
	o := Order{Claim: 1, Activation: core.Activation{
		PluginRef: core.PluginRef{Name: "moody", Version: "1.0.0"}, SHA256: digest(moody(t)), Index: index,
		Routine: core.Routine{When: core.CheckIdle},
	}}
	for _, f := range change {
		f(&o)
	}
	return o
}

// says waits until the last word of the check passes.
func (n *node) says(what string, is func(core.CheckReport) bool) core.CheckReport {
	n.t.Helper()
	late := time.After(testenv.Patience)
	for {
		if reports := n.Reports(); len(reports) == 1 && is(reports[0]) {
			return reports[0]
		}
		select {
		case <-time.After(time.Millisecond):
		case <-late:
			n.t.Fatalf("the check never said that it is %s, its last words: %+v", what, n.Reports())
		}
	}
}

func verdict(v core.Verdict) func(core.CheckReport) bool {
	return func(r core.CheckReport) bool { return r.Verdict == v }
}

func TestCheckIsAskedAgainAndAgain(t *testing.T) {
	n := newNode(t, nil)
	n.Use([]Order{order(t, 7)})
	n.says("fit three times", func(r core.CheckReport) bool { return r.Verdict == core.VerdictFit && r.InARow >= 3 && r.Index == 7 })
	n.kernel.Store("0.01")
	if got := n.says("unfit", verdict(core.VerdictUnfit)); got.Reason != "n1 runs 0.01" || got.Fault != "" || got.Took <= 0 || got.Claim != 1 {
		t.Errorf("it says %+v", got)
	}
	select {
	case <-n.News():
	default:
		t.Error("nobody is told")
	}
	n.Use(nil)
	if got := n.Reports(); got != nil {
		t.Errorf("a check that is active no more still says %+v", got)
	}
}

func TestCheckThatFailsHasItsOnFailureUntilItIsReset(t *testing.T) {
	testenv.Slow(t)
	n := newNode(t, nil)
	for _, fault := range []string{"trap", "hang"} {
		t.Run(fault, func(t *testing.T) {
			n.kernel.Store(fault)
			n.Use([]Order{order(t, 7)})
			got := n.says("not asked any more", func(r core.CheckReport) bool { return strings.Contains(r.Fault, "circuit breaker open") })
			if got.Verdict != core.VerdictUnfit || !strings.Contains(got.Reason, "the check itself failed") {
				t.Errorf("it says %+v", got)
			}
			n.kernel.Store("fit")
			n.Use([]Order{order(t, 7, func(o *Order) { o.ResetIndex = uint64(len(fault)) + uint64(fault[0]) })})
			n.says("fit", verdict(core.VerdictFit))
		})
	}
}

func TestCheckForIdleNodesIsAskedOnlyWithTheNodeToItself(t *testing.T) {
	n := newNode(t, nil)
	idle := order(t, 7, func(o *Order) { o.Claim = 0 })
	n.Use([]Order{idle, order(t, 8, func(o *Order) { o.Name = "other" })})
	n.says("fit", func(r core.CheckReport) bool { return r.Check == "other" })
	n.Use([]Order{order(t, 7, func(o *Order) { o.Claim = 9 })})
	n.says("fit under the claim", func(r core.CheckReport) bool { return r.Claim == 9 })
}

func TestOnlyTheModuleThatWasActivatedIsRun(t *testing.T) {
	_, stranger, err := minisign.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	trusted, _, err := minisign.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		trusted plugin.Trust
		order   Order
		says    string
	}{
		"other bytes":          {nil, order(t, 7, func(o *Order) { o.SHA256 = digest([]byte("other")) }), "checksum mismatch"},
		"unsigned":             {plugin.Trust{trusted}, order(t, 7), "not signed"},
		"signed by a stranger": {plugin.Trust{trusted}, order(t, 7, func(o *Order) { o.Signature = string(minisign.Sign(stranger, moody(t))) }), "not in plugins.trusted_keys"},
		"a grant too many":     {nil, order(t, 7, func(o *Order) { o.Grants = []string{"command:nhc"} }), "requires the input"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, func(c *Config) { c.Trusted = test.trusted })
			n.Use([]Order{test.order})
			n.says("refused", func(r core.CheckReport) bool { return strings.Contains(r.Fault, test.says) })
		})
	}
}

func TestModuleIsFetchedOnce(t *testing.T) {
	testenv.Slow(t)
	dir := t.TempDir()
	first := newNode(t, func(c *Config) { c.Dir = dir })
	first.broken.Store(true)
	first.Use([]Order{order(t, 7)})
	first.says("without a module", func(r core.CheckReport) bool { return strings.Contains(r.Fault, "nobody answers") })
	first.broken.Store(false)
	first.says("fit", verdict(core.VerdictFit))

	restarted := newNode(t, func(c *Config) { c.Dir = dir })
	restarted.Use([]Order{order(t, 7)})
	restarted.says("fit", verdict(core.VerdictFit))
	if got := restarted.fetched.Load(); got != 0 {
		t.Errorf("fetched %d times by an agent that has it", got)
	}
}

func TestShadowCheckHasItsOwnNameAndOnFailure(t *testing.T) {
	var fetched atomic.Value
	n := newNode(t, func(c *Config) {
		fetch := c.Fetch
		c.Fetch = func(ctx context.Context, a *core.Activation) ([]byte, error) {
			fetched.Store(a.Name)
			return fetch(ctx, a)
		}
	})
	n.kernel.Store("trap")
	n.Use([]Order{order(t, 1, (*Order).Shadow, func(o *Order) { o.OnFailure = abi.OnFailureKeep })})
	got := n.says("it fails", func(r core.CheckReport) bool { return r.Fault != "" })
	if got.Check != core.ShadowSlot || got.Verdict != "" || fetched.Load() != "moody" {
		t.Errorf("report %+v after fetching %v", got, fetched.Load())
	}
}
