package structure

import (
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"strings"
	"testing"
)

// The table in docs/consensus.md gives each package below core/consensus a layer. The jobs share the highest, so only
// Member can connect them.
func TestConsensusPackagesImportOnlyLowerLayers(t *testing.T) {
	checkLayers(t, "core/consensus", "docs/consensus.md")
}

func TestStatePackagesImportOnlyLowerLayers(t *testing.T) {
	checkLayers(t, "core/state", "docs/state.md")
}

func checkLayers(t *testing.T, tree, page string) {
	layers := map[string]string{tree: "top"} // which sorts after the digits
	for _, row := range regexp.MustCompile("(?m)^\\| (\\d) \\| `(\\w+)` \\|").FindAllStringSubmatch(read(t, page), -1) {
		layers[tree+"/internal/"+row[2]] = row[1]
	}
	for _, file := range goFiles(t) {
		pkg := path.Dir(file)
		if !within(pkg, tree) || isTestPackage(pkg) || strings.HasSuffix(file, "_test.go") {
			continue
		}
		if layers[pkg] == "" {
			t.Fatalf("%s does not list %s", page, pkg)
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), path.Join(root, file), nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range parsed.Imports {
			target := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module+"/")
			if layers[target] >= layers[pkg] {
				t.Errorf("%s imports %s, which is not in a lower layer", file, target)
			}
		}
	}
}
