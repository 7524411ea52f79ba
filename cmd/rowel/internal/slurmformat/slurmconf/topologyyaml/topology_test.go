package topologyyaml

import (
	"strings"
	"testing"
)

func TestInvalidTopologiesNameTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "t: no topology",
		"```yaml\n- topology: a":    "t:1: Markdown code fence",
		"topology: a":               "t:1: expected a list",
		"- flat: true":              "t:1: missing name",
		"- topology: a":             "t:1: missing type",
		"- topology: a\n  tree: {}": "t:1: topology \"a\" is empty",
		"- topology: a\n  flat: true\n  ring: {}":                  "t:3: ring after flat",
		"- topology: a\n  topology: b":                             "t:2: duplicate key",
		"- {topology: a, flat: true}\n- {topology: a, flat: true}": "t:2: duplicate topology",
		"- {topology: a, flat: true}\n---\n- {topology: b}":        "t:2: a second YAML document",
		"- {topology: a, flat: maybe}":                             "t:1: invalid flat",
		"- {topology: a, tree: {switches: [{nodes: n1}]}}":         "t:1: missing name",
		"- topology: a\n\tflat: true":                              "t: yaml: line 2",
	} {
		if _, err := parseTopologies("t", text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func FuzzTopologies(f *testing.F) {
	f.Add("- topology: a\n  tree:\n    switches: &s\n      - {switch: s1, nodes: 'n[1-2]'}\n- {topology: b, tree: {switches: *s}}")
	f.Add("- {topology: a, cluster_default: true, block: {block_sizes: [2], blocks: [{block: b, nodes: [n1, n2]}]}}")
	f.Fuzz(func(t *testing.T, text string) {
		all, err := parseTopologies("t", text)
		if (err == nil) == (len(all) == 0) {
			t.Fatalf("%d topologies and error %v", len(all), err)
		}
		for _, topology := range all {
			for _, record := range topology.Records {
				if len(record) == 0 || strings.ContainsAny(record[0].Value, " \n") {
					t.Fatalf("record %v would not be one line", record)
				}
			}
		}
	})
}

func TestHugeFileIsRefusedBeforeItIsParsed(t *testing.T) {
	const small = "- topology: t\n  flat: true\n"
	if _, err := parseTopologies("f", small+strings.Repeat("\n", maxYAMLBytes-len(small))); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if _, err := parseTopologies("f", small+strings.Repeat("\n", maxYAMLBytes)); err == nil {
		t.Error("beyond the limit, it was read")
	}
}
