package structure

import (
	"go/parser"
	"go/token"
	"path"
	"strings"
	"testing"
)

// subpackages lists internal packages by layer. The jobs of consensus share the highest, so only Member can connect them.
var subpackages = []struct {
	name, tree string
	layers     []string
}{
	{"Consensus", "core/consensus", []string{
		1: "datadir identity",
		2: "raftstate logstore snapfile transport",
		3: "failstop",
		4: "fsm local",
		5: "replication",
		6: "bootstrap membership election health proposal snapshot divergence offline",
	}},
	{"State machine", "core/state", []string{
		0: "btree delta readahead",
		1: "db",
		2: "credentials receipts outbox plugins dependencies",
		3: "usage",
		4: "reservations snapshots",
		5: "lifecycle",
		6: "queue plans nodes",
		7: "automations jobtables specs",
		8: "machine",
		9: "restore",
	}},
}

func TestInternalPackagesImportOnlyLowerLayers(t *testing.T) {
	for _, s := range subpackages {
		checkLayers(t, s.tree, layersBelow(s.tree, s.layers))
	}
}

func layersBelow(tree string, names []string) map[string]int {
	layers := map[string]int{tree: len(names)}
	for layer := range names {
		for name := range strings.FieldsSeq(names[layer]) {
			layers[tree+"/internal/"+name] = layer
		}
	}
	return layers
}

func checkLayers(t *testing.T, tree string, layers map[string]int) {
	for _, file := range goFiles(t) {
		pkg := path.Dir(file)
		if !within(pkg, tree) || isTestPackage(pkg) || strings.HasSuffix(file, "_test.go") {
			continue
		}
		if _, listed := layers[pkg]; !listed {
			t.Fatalf("subpackages does not list %s", pkg)
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), path.Join(root, file), nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range parsed.Imports {
			target := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module+"/")
			if layer, listed := layers[target]; listed && layer >= layers[pkg] {
				t.Errorf("%s imports %s, which is not in a lower layer", file, target)
			}
		}
	}
}
