package batch

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

func TestDistributions(t *testing.T) {
	for text, want := range map[string]distribution{
		"Cyclic:Block":       {nodes: "cyclic", sockets: wire.SocketDistribution_SOCKET_DISTRIBUTION_BLOCK},
		"*:fcyclic:*,NoPack": {nodes: "block", sockets: wire.SocketDistribution_SOCKET_DISTRIBUTION_FULL_CYCLIC},
		"block":              {nodes: "block"}, "*:cyclic:block": {nodes: "block"},
		"plane=4": {nodes: "plane", planeSize: 4}, "block,Pack": {nodes: "block", pack: true}, "pack": {nodes: "block", pack: true},
	} {
		want.text = strings.ToLower(text)
		if got, err := parseDistribution(text); err != nil || got != want {
			t.Errorf("%s: %+v (%v), want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "round", "plane=0", "block:plane", "block:block:block:block", "block,cyclic", "block:"} {
		if got, err := parseDistribution(text); err == nil {
			t.Errorf("%q is accepted as %+v", text, got)
		}
	}
}

func TestHostfileNamesANodeForEachTask(t *testing.T) {
	got, err := parseHostfile("# ranks\r\nn1\r\nn[2,4]*2, n1 # again\n")
	if want := []string{"n1", "n2", "n2", "n4", "n4", "n1"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("nodes %v (%v), want %v", got, err, want)
	}
	for text, want := range map[string]string{"# none": "no node names", "n1\nn2*x": "line 2", "n[1-9]*999999": "more than"} {
		if _, err := parseHostfile(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func FuzzParseDistribution(f *testing.F) {
	f.Add("cyclic:block:*,pack")
	f.Add("plane=2")
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := parseDistribution(text); err == nil {
			if again, err := parseDistribution(d.text); err != nil || again != d {
				t.Errorf("%q: a step would inherit %+v (%v) instead of %+v", text, again, err, d)
			}
		}
	})
}

func FuzzParseHostfile(f *testing.F) {
	f.Add("n[1,3]*2,login # text\nn2")
	f.Fuzz(func(t *testing.T, text string) {
		if nodes, err := parseHostfile(text); err == nil && (len(nodes) == 0 || slices.Contains(nodes, "")) {
			t.Errorf("%q gives the nodes %q", text, nodes)
		}
	})
}
