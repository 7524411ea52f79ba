package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// tablesFile has one line for each table: where it is printed, a tab, and the headings.
const tablesFile = "testdata/tables.txt"

// headingLine matches a line of capitalised words without digits. Every row of the test data has a digit or a name.
var headingLine = regexp.MustCompile(`^([A-Z][^ \d]* ?)+$`)

// TestTableHeadingsAreFrozen guards the headings and the column order, on which scripts rely. -update only adds tables.
func TestTableHeadingsAreFrozen(t *testing.T) {
	tables := declaredTables(t)
	f := rowel.Populated(t)
	for _, words := range []string{
		"queue", "queue --long", "queue --start", "history", "history --parsable2", "priority", "report", "nodes", "limits", "shares",
		"member list", "squeue", "squeue -l", "sinfo", "sinfo -l", "sinfo -N", "sinfo -N -l", "sacct", "sprio", "sprio -l", "sshare",
		"sshare -l",
	} {
		var headers []string
		for line := range strings.Lines(f.Run(t, strings.Fields(words)...).OK(t)) {
			if header := strings.Join(strings.Fields(line), " "); headingLine.MatchString(header) {
				headers = append(headers, header)
			}
		}
		if len(headers) == 0 {
			t.Errorf("rowel %s prints no headings", words)
		}
		tables["rowel "+words+"\t"+strings.Join(headers, "; ")] = true
	}
	content, err := os.ReadFile(tablesFile)
	if err != nil {
		t.Fatal(err)
	}
	var frozen []string
	for line := range strings.Lines(string(content)) {
		line = strings.TrimSuffix(line, "\n")
		if frozen = append(frozen, line); !tables[line] {
			t.Errorf("this table has changed; restore it, and show a new column only with a new option:\n%s", line)
		}
		delete(tables, line)
	}
	added := slices.Sorted(maps.Keys(tables))
	if *update && !t.Failed() {
		lines := slices.Sorted(slices.Values(append(frozen, added...)))
		if err := os.WriteFile(tablesFile, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if len(added) > 0 {
		t.Errorf("%s lacks these tables; add new ones with -update:\n%s", tablesFile, strings.Join(added, "\n"))
	}
}

// declaredTables returns every list of view.Left and view.Right in the source, after the name of its package.
func declaredTables(t *testing.T) map[string]bool {
	tables := map[string]bool{}
	err := filepath.WalkDir("internal", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			var headings []string
			ast.Inspect(node, func(child ast.Node) bool {
				if call, ok := child.(*ast.CallExpr); ok && child != node {
					if name := types.ExprString(call.Fun); name == "view.Left" || name == "view.Right" {
						headings = append(headings, types.ExprString(call.Args[0]))
					}
				}
				return child == node
			})
			if headings != nil {
				tables[file.Name.Name+"\t"+strings.Join(headings, " ")] = true
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return tables
}
