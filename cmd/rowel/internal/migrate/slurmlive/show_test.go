package slurmlive

import (
	"os"
	"path/filepath"
	"testing"
)

func recorded(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestAReasonArrivesIntact(t *testing.T) {
	nodes := ParseRecords(recorded(t, "nodes.txt"), "NodeName")
	if len(nodes) != 4 || nodes[2].Gres() != "gpu:2" || nodes[1].Get("State") != "IDLE+DRAIN" || nodes[1].Get("x") != "" {
		t.Fatalf("got %v", nodes)
	}
	if text, by, since := nodes[1].Reason(); text != "bad DIMM [x] a=b|c\nsecond" || by != "root" || since.Year() != 2026 {
		t.Errorf("got %q by %q at %v", text, by, since)
	}
}

func TestACommentIsNoRecord(t *testing.T) {
	dir := t.TempDir()
	const script = `#!/bin/sh
case $3 in
node | node=a) printf 'NodeName=a\n   State=IDLE\n   Comment=x State=DOWN\n\nNodeName=b\n   State=DOWN\n\nNodeName=ghost\n\n' ;;
node=ghost) echo 'Node ghost not found'; exit 1 ;;
esac
case $3 in node | node=b) printf 'NodeName=b\n   State=MIXED\n\n' ;; esac
`
	if err := os.WriteFile(filepath.Join(dir, "scontrol"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	nodes, err := (&Slurm{Dir: dir}).Nodes(t.Context())
	if err != nil || len(nodes) != 2 || nodes[0].Get("State") != "IDLE" || nodes[1].Get("State") != "MIXED" {
		t.Errorf("got %v, %v", nodes, err)
	}
}

func FuzzParseRecords(f *testing.F) {
	f.Add(recorded(f, "nodes.txt"))
	f.Add("NodeName=\nReason=\n          \nComment=")
	f.Fuzz(func(t *testing.T, text string) {
		for _, r := range ParseRecords(text, "NodeName") {
			if r.Reason(); r[0].Key != "NodeName" {
				t.Errorf("a record begins with %v", r[0])
			}
		}
	})
}
