package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeFile writes a file of the test's and returns its path.
func writeFile(t testing.TB, dir, name, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

// edit replaces the first such piece of a file.
func edit(t testing.TB, path, old, with string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil && !strings.Contains(string(text), old) {
		t.Fatalf("%s has no %q", path, old)
	}
	if err == nil {
		err = os.WriteFile(path, []byte(strings.Replace(string(text), old, with, 1)), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// touch creates an empty file in the cluster's directory.
func (c *cluster) touch(name string) {
	c.t.Helper()
	writeFile(c.t, c.dir, name, "", 0o644)
}

// contents returns a file of the cluster's directory, or "" if there is none.
func (c *cluster) contents(name string) string {
	text, _ := os.ReadFile(filepath.Join(c.dir, name))
	return string(text)
}

// hclList writes addresses as an HCL list.
func hclList(addresses []string) string {
	var quoted []string
	for _, a := range addresses {
		quoted = append(quoted, fmt.Sprintf("%q", a))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
