package scaffold

import (
	"bytes"
	"fmt"
	"go/format"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/plugins"
)

// pluginsPath is the import path of plugins.Source.
const pluginsPath = sdkModule + "/plugins/"

// findOrigin returns the directory in plugins.Source of the plugin that From names, and sets Kind.
func (m *Module) findOrigin() (string, error) {
	mains, _ := fs.Glob(plugins.Source, "*/*/main.go") // the pattern is well formed
	dirs := map[string]string{}
	for _, main := range mains {
		dirs[path.Base(path.Dir(main))] = path.Dir(main)
	}
	dir := dirs[m.From]
	switch kind := core.PluginKind(path.Dir(dir)); {
	case dir == "":
		return "", core.Errorf(core.Invalid, "unknown plugin %.80q: the shipped plugins are %s",
			m.From, strings.Join(slices.Sorted(maps.Keys(dirs)), ", "))
	case m.Kind != "" && m.Kind != kind:
		return "", core.Errorf(core.Invalid, "the plugin %s is of kind %s, not %.80q: omit the kind", m.From, kind, m.Kind)
	case dirs[m.Name] != "":
		return "", core.Errorf(core.Invalid, "%s is the name of a shipped plugin: choose another, such as site-%[1]s", m.Name)
	case m.Language != "" && m.Language != "go":
		return "", core.Errorf(core.Invalid, "the shipped plugins are written in Go: omit --lang")
	default:
		m.Kind = kind
		return dir, nil
	}
}

// copyShipped returns the files of a shipped plugin as a module of its own, with the module's name.
func (m *Module) copyShipped(dir string) (map[string][]byte, error) {
	files, err := renderTemplates(m.values(), "template/*.tmpl")
	if err != nil {
		return nil, err
	}
	if err := m.copyPackages(files, dir); err != nil {
		return nil, err
	}
	identity := regexp.MustCompile(`\bName: +"` + regexp.QuoteMeta(m.From) + `", +Version: +"[^"]+"`)
	files["main.go"] = identity.ReplaceAllLiteral(files["main.go"], fmt.Appendf(nil, `Name: %q, Version: "0.1.0"`, m.Name))
	files["main.go"] = bytes.ReplaceAll(files["main.go"], []byte(`"plugin:`+m.From+`"`), []byte(`"plugin:`+m.Name+`"`)) // the owner of its drains
	return files, requireImported(files)
}

// copyPackages adds a plugin's directory, and below internal/shared the other packages of plugins.Source that it imports.
func (m *Module) copyPackages(files map[string][]byte, root string) error {
	within := func(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }
	local := func(name string) string {
		if within(name, root) {
			return strings.TrimPrefix(name, root+"/")
		}
		return "internal/shared/" + strings.ReplaceAll(name, "internal/", "")
	}
	imports := regexp.MustCompile(`"` + regexp.QuoteMeta(pluginsPath) + `[^"]+"`)
	dirs := []string{root}
	rewrite := func(quoted []byte) []byte {
		dir := string(quoted[1+len(pluginsPath) : len(quoted)-1])
		if !slices.ContainsFunc(dirs, func(copied string) bool { return within(dir, copied) }) {
			dirs = append(dirs, dir)
		}
		return fmt.Appendf(nil, "%q", m.values().Path+"/"+local(dir))
	}
	for i := 0; i < len(dirs); i++ {
		err := fs.WalkDir(plugins.Source, dirs[i], func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			text, err := fs.ReadFile(plugins.Source, name)
			if err == nil && strings.HasSuffix(name, ".go") {
				text, err = format.Source(imports.ReplaceAllFunc(text, rewrite)) // it sorts the imports again
			}
			files[local(name)] = text
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// requireImported adds the third-party modules that the files import to go.mod and go.sum.
func requireImported(files map[string][]byte) error {
	text, err := fs.ReadFile(plugins.Source, "guest.mod")
	if err != nil {
		return err
	}
	guest, err := modfile.Parse("guest.mod", text, nil)
	if err != nil {
		return err
	}
	sources := slices.Collect(maps.Values(files))
	for _, r := range guest.Require {
		if !slices.ContainsFunc(sources, func(text []byte) bool { return bytes.Contains(text, []byte(`"`+r.Mod.Path)) }) {
			continue
		}
		files["go.mod"] = fmt.Appendf(files["go.mod"], "\nrequire %s %s\n", r.Mod.Path, r.Mod.Version)
		if files["go.sum"], err = fs.ReadFile(plugins.Source, "guest.sum"); err != nil {
			return err
		}
	}
	return nil
}
