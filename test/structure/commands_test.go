package structure

import (
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const commandTree = "cmd/rowel/internal"

// commandGroups returns the directories of the README's first table, lowest first.
func commandGroups(t *testing.T) (groups []string) {
	table, _, _ := strings.Cut(read(t, commandTree+"/README.md"), "| package in")
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllStringSubmatch(table, -1) {
		groups = append(groups, row[1])
	}
	return groups
}

// groupOf returns the directory directly below commandTree that holds a package, or "".
func groupOf(pkg string) string {
	below, found := strings.CutPrefix(pkg, commandTree+"/")
	if !found {
		return ""
	}
	group, _, _ := strings.Cut(below, "/")
	return group
}

func TestCommandGroupsImportOnlyEarlierOnes(t *testing.T) {
	groups := commandGroups(t)
	used := map[string]bool{}
	for _, file := range goFiles(t) {
		pkg := path.Dir(file)
		from := groupOf(pkg)
		if from == "" || isTestPackage(pkg) || strings.HasSuffix(file, "_test.go") {
			continue
		}
		used[from] = true
		if !slices.Contains(groups, from) {
			t.Fatalf("%s is in no group: move it into one of %s/README.md", file, commandTree)
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), path.Join(root, file), nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range parsed.Imports {
			target := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module+"/")
			if slices.Index(groups, groupOf(target)) > slices.Index(groups, from) {
				t.Errorf("%s imports %s, whose group comes later in %s/README.md", file, target, commandTree)
			}
		}
	}
	for _, group := range groups {
		if !used[group] {
			t.Errorf("%s/README.md lists %s, which has no source", commandTree, group)
		}
	}
}
