package core

import (
	"strings"
	"testing"
)

func functionsOf(topology *Topology) HostFunctions {
	return HostFunctions{
		Topology:    func() (*Topology, error) { return topology, nil },
		WithFeature: func(name string) ([]string, error) { return map[string][]string{"fast": {"b1", "a2"}}[name], nil },
	}
}

var twoRacks = &Topology{Switches: []Switch{
	{Name: "s1", Nodes: "a[1-2],x"}, {Name: "s2", Nodes: "b[1-2],x"}, {Name: "top", Switches: "s[1-2]"},
}}

func TestHostFunctionsExpand(t *testing.T) {
	for list, want := range map[string]string{
		"switch{s1}":              "a[1-2],x",
		"switch{top}":             "a[1-2],b[1-2],x",
		"switch{s[1,2]}":          "a[1-2],b[1-2],x",
		"switchwith{b2}":          "b[1-2],x",
		"switchwith{x}":           "a[1-2],b[1-2],x",
		"n[1,3],feature{fast},m":  "n[1,3],a2,b1,m",
		"feature{none},m":         "m",
		"feature{none}":           "",
		"-feature{fast},+m":       "-a2,-b1,+m",
		"feature{fast}:1,m":       "a2,b1:1,m",
		"block{s2},blockwith{a1}": "b[1-2],x,a[1-2],x",
	} {
		if got, err := functionsOf(twoRacks).Expand(list); got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", list, got, err, want)
		}
	}
}

func TestHostFunctionsRefuse(t *testing.T) {
	for list, want := range map[string]Code{
		"switch{s3}":     "host_function_argument_unknown",
		"switch{a1}":     "host_function_argument_unknown",
		"switchwith{s1}": "host_function_argument_unknown",
		"switch{s1":      "host_function_invalid",
		"switch{s1}x":    "host_function_invalid",
		"switch{}":       "host_function_invalid",
		"rack{s1}":       "host_function_invalid",
		"switch{s[1}":    "node_list_invalid",
	} {
		if _, err := functionsOf(twoRacks).Expand(list); MessageOf(err).Code() != want {
			t.Errorf("%s: got %v, want %s", list, err, want)
		}
	}
	if _, err := functionsOf(nil).Expand("block{b}"); MessageOf(err).Code() != "host_function_without_topology" {
		t.Errorf("without a topology: got %v", err)
	}
}

func FuzzHostFunctions(f *testing.F) {
	f.Add("n[1,3],-switch{s[1-2]},feature{fast}:2")
	f.Fuzz(func(t *testing.T, list string) {
		got, err := functionsOf(twoRacks).Expand(list)
		if err == nil && (HasHostFunctions(got) || (!strings.Contains(list, "{") && got != list)) {
			t.Errorf("%q became %q", list, got)
		}
	})
}

func TestFeatureNeedsNoTopology(t *testing.T) {
	if got, err := functionsOf(&Topology{}).Expand("feature{fast}"); got != "a2,b1" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
