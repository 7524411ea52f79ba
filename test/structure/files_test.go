package structure

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// sourceFiles returns the project's files relative to its root. It does not ask git: a source archive has no history.
func sourceFiles(t *testing.T) []string {
	t.Helper()
	var found []string
	err := fs.WalkDir(os.DirFS(root), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := entry.Name()
		hidden := strings.HasPrefix(name, ".") && file != "." && file != ".ci"
		if entry.IsDir() && (hidden || file == "bin" || name == "node_modules" || name == "vendor") {
			return fs.SkipDir
		}
		if entry.Type().IsRegular() && !slices.Contains([]string{".wasm", ".test", ".prof", ".out", ".log"}, path.Ext(name)) {
			found = append(found, file)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func goFiles(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(sourceFiles(t), func(file string) bool { return path.Ext(file) != ".go" })
}
