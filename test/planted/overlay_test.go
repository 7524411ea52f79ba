package planted

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// isEmbedded reports whether core/plugin embeds the sources at a path of the repository. An overlay changes that copy too,
// and then no shipped plugin can be loaded.
func isEmbedded(name string) bool {
	top, _, _ := strings.Cut(name, "/")
	return top == "sdk" || top == "plugins"
}

// overlays has the files for go's flag -overlay, which compiles the switches in.
type overlays struct {
	all             string
	withoutEmbedded string
}

// of returns the overlay for the tests of a directory.
func (o overlays) of(dir string) string {
	if isEmbedded(dir) {
		return o.all
	}
	return o.withoutEmbedded
}

// plant returns the faults in the chosen lines, and their overlays. Files for other platforms and generated ones get none.
func plant(t *testing.T, root string, chosen changes) ([]fault, overlays) {
	var faults []fault
	work, replaced := t.TempDir(), map[string]string{}
	replace := func(path string, source []byte) {
		replaced[path] = filepath.Join(work, fmt.Sprint(len(replaced), ".go"))
		must(t, os.WriteFile(replaced[path], source, 0o600))
	}
	var switched []*packages.Package
	for _, pkg := range load(t, root, chosen) {
		before := len(faults)
		for _, file := range pkg.Syntax {
			absolute := pkg.Fset.File(file.Pos()).Name()
			name, err := filepath.Rel(root, absolute)
			must(t, err)
			if len(chosen[name]) > 0 && !ast.IsGenerated(file) {
				in := instrumenter{pkg: pkg, file: file, name: name, chosen: chosen, faults: faults}
				replace(absolute, in.run(t))
				faults = in.faults
			}
		}
		if len(faults) > before {
			switched = append(switched, pkg)
		}
	}
	for _, pkg := range switched {
		replace(filepath.Join(pkg.Dir, "planted_switches.go"), fmt.Appendf(nil, switches, pkg.Name, len(faults)+1))
	}
	all := writeOverlay(t, replaced)
	maps.DeleteFunc(replaced, func(original, _ string) bool {
		name, err := filepath.Rel(root, original)
		must(t, err)
		return isEmbedded(name)
	})
	return faults, overlays{all: all, withoutEmbedded: writeOverlay(t, replaced)}
}

func writeOverlay(t *testing.T, replaced map[string]string) string {
	text, err := json.Marshal(map[string]any{"Replace": replaced})
	must(t, err)
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	must(t, os.WriteFile(overlay, text, 0o600))
	return overlay
}

// load returns the packages of the chosen files with their types, in the order of their paths.
func load(t *testing.T, root string, chosen changes) []*packages.Package {
	var dirs []string
	for file := range chosen {
		dirs = append(dirs, "./"+path.Dir(file))
	}
	if len(dirs) == 0 {
		return nil
	}
	loaded, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax, Dir: root, Context: t.Context()}, dirs...)
	must(t, err)
	loaded = slices.DeleteFunc(loaded, func(p *packages.Package) bool { return len(p.GoFiles) == 0 })
	if packages.PrintErrors(loaded) > 0 {
		t.Fatal("the changed packages do not compile")
	}
	slices.SortFunc(loaded, func(a, b *packages.Package) int { return strings.Compare(a.PkgPath, b.PkgPath) })
	return loaded
}
