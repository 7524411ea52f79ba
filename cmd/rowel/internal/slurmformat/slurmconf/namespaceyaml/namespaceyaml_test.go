package namespaceyaml

import (
	"strings"
	"testing"
)

func TestErrorsNameTheLine(t *testing.T) {
	for text, want := range map[string]string{
		"- a": "f:1: expected lines",
		"defaults:\n  shared: true\n  shared: no":  "f:2: expected lines",
		"defaults:\n  dirs: {a: b}":                "f:2: invalid dirs",
		"node_confs:\n  nodes: n1":                 "f:2: expected a list",
		"node_confs:\n- options: {}":               "f:2: an element of node_confs has no nodes",
		"defaults:\n  dir_confs:\n  - tmpfs: true": "f:3: an element of dir_confs has no path",
		"defaults:\n\tdirs: /tmp":                  "f: yaml: line 2",
	} {
		if _, err := parse("f", text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("defaults: &d\n  base_path: /a\nnode_confs:\n- nodes: [n1]\n  options:\n    <<: *d\n    dir_confs:\n    - path: /tmp\n")
	f.Fuzz(func(t *testing.T, text string) {
		confs, _ := parse("f", text)
		for _, conf := range confs {
			for _, dir := range conf.Dirs {
				if len(dir) == 0 {
					t.Error("a directory has no path")
				}
			}
		}
	})
}
