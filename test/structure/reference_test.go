package structure

import (
	"encoding/json"
	"fmt"
	"go/doc"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestPackagesReference(t *testing.T) {
	all := slices.Clone(parts)
	for _, s := range subpackages {
		all = append(all, part{s.name, layersBelow(s.tree, s.layers)})
	}
	page := "# Packages\n\nGenerated from the package comments. A row includes the unlisted packages below it. See [the rules](../architecture.md#five-parts).\n"
	for _, p := range all {
		page += "\n## " + p.name + "\n\n| layer | package | purpose |\n| --- | --- | --- |\n"
		names := slices.Sorted(maps.Keys(p.layers))
		slices.SortStableFunc(names, func(a, b string) int { return p.layers[a] - p.layers[b] })
		for _, name := range names {
			page += fmt.Sprintf("| %d | %s | %s |\n", p.layers[name], name, synopsis(t, name))
		}
	}
	testenv.Reference(t, filepath.Join(root, "docs/reference/packages.md"), page)
}

// synopsis returns the first sentence about a package or, for a directory without one, about the first below it.
func synopsis(t *testing.T, dir string) string {
	for _, pattern := range []string{"*.go", "*/*.go", "*/*/*.go"} {
		files, _ := filepath.Glob(filepath.Join(root, dir, pattern))
		for _, name := range files {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.PackageClauseOnly|parser.ParseComments)
			if err == nil && file.Doc != nil {
				return new(doc.Package).Synopsis(file.Doc.Text())
			}
		}
	}
	t.Errorf("%s has no package comment", dir)
	return ""
}

func TestPluginSettingsReference(t *testing.T) {
	page := "# Settings of the shipped plugins\n\nGenerated from their schemas, which `rowel plugin show` prints. [Policies](../plugins/policies.md) and\n" +
		"[admission rules](../plugins/admissions.md) have their own pages.\n"
	for _, pattern := range []string{"automation/*", "check/*", "admission/lua"} {
		files, _ := filepath.Glob(filepath.Join(root, "plugins", pattern, "schema.json"))
		for _, file := range files {
			var schema struct {
				Properties map[string]struct {
					Description string
					Earlier     map[string]json.RawMessage `json:"x-rowel-earlier"`
				}
			}
			if err := json.Unmarshal([]byte(read(t, strings.TrimPrefix(file, root))), &schema); err != nil {
				t.Fatal(err)
			}
			page += "\n## " + filepath.Base(filepath.Dir(file)) + "\n\n| key | meaning |\n| --- | --- |\n"
			for _, key := range slices.Sorted(maps.Keys(schema.Properties)) {
				p := schema.Properties[key]
				if p.Description == "" {
					t.Errorf("%s: %s has no description", file, key)
				}
				for _, version := range slices.Sorted(maps.Keys(p.Earlier)) {
					p.Description += fmt.Sprintf("; an upgrade from %s adds `%s`", version, p.Earlier[version])
				}
				page += "| `" + key + "` | " + p.Description + " |\n"
			}
		}
	}
	testenv.Reference(t, filepath.Join(root, "docs/reference/plugin-settings.md"), page)
}
