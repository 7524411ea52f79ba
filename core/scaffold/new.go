package scaffold

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"text/template"

	"golang.org/x/mod/modfile"

	"github.com/rowelhq/rowel/core"
)

const (
	sdkModule  = "github.com/rowelhq/rowel"
	sdkVersion = "v0.0.0"
	goVersion  = "1.27.0" // that the SDK asks for
)

// Rule is the Module.Kind of a gate that is written as a rule.
const Rule core.PluginKind = "rule"

// Module is a plugin to be written.
type Module struct {
	Kind core.PluginKind
	Name string // of the plugin, and the last part of the module's path
	SDK  string // a checkout of Rowel to build on; empty: a copy of the SDK in the module

	Language string // "go", "rust" or "lua"; empty: Go
	From     string // a shipped plugin to copy instead of the template; Kind can then be empty
}

//go:embed all:template
var templates embed.FS

// pluginName is what core/plugin takes from a manifest.
var pluginName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
})

// New writes the module into a directory that it makes, or that is empty. What it writes
// builds with its language's toolchain alone, and its test passes.
func New(dir string, m Module) error {
	render, copySDK := m.render, goSDK
	if m.From != "" {
		origin, err := m.findOrigin()
		if err != nil {
			return err
		}
		render = func() (map[string][]byte, error) { return m.copyShipped(origin) }
	}
	if !m.Kind.Known() && m.Kind != Rule {
		return core.Errorf(core.Invalid, "invalid plugin kind %.80q: use rule, policy, check, admission or automation", m.Kind)
	}
	if !pluginName().MatchString(m.Name) {
		return core.Errorf(core.Invalid, "invalid plugin name %.80q: use at most 63 lower-case letters, digits and '-'", m.Name)
	}
	if err := m.findSDK(); err != nil {
		return err
	}
	switch m.Language {
	case "", "go":
	case "rust":
		render, copySDK = m.renderRust, rustSDK
	case "lua":
		return newLua(dir, m)
	default:
		return core.Errorf(core.Invalid, "unknown language %.80q: choose go, rust or lua", m.Language)
	}
	files, err := render()
	if err != nil {
		return err
	}
	if m.SDK == "" {
		copied, err := copySDK()
		if err != nil {
			return err
		}
		for name, text := range copied {
			files[sdkDir+"/"+name] = text
		}
	}
	if err := takeEmpty(dir); err != nil {
		return err
	}
	return writeFiles(dir, files)
}

func writeFiles(dir string, files map[string][]byte) error {
	for name, text := range files {
		to := filepath.Join(dir, filepath.FromSlash(name))
		err := os.MkdirAll(filepath.Dir(to), 0o777)
		if err == nil {
			err = os.WriteFile(to, text, 0o666)
		}
		if err != nil {
			return core.Errorf(core.Invalid, "write the module: %w", err)
		}
	}
	return nil
}

// findSDK makes the path absolute, and refuses one that holds no SDK.
func (m *Module) findSDK() error {
	if m.SDK == "" {
		return nil
	}
	at, err := filepath.Abs(m.SDK)
	if err != nil {
		return core.Errorf(core.Invalid, "find the SDK: %w", err)
	}
	text, err := os.ReadFile(filepath.Join(at, "go.mod"))
	if err != nil || !bytes.HasPrefix(text, []byte("module "+sdkModule+"\n")) {
		return core.Errorf(core.Invalid, "%s is not a Rowel checkout: its go.mod does not begin with module %s", at, sdkModule)
	}
	m.SDK = at
	return nil
}

// takeEmpty makes the directory unless it is there and empty.
func takeEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return core.Errorf(core.Invalid, "create the module's directory: %w", err)
		}
	case err != nil:
		return core.Errorf(core.Invalid, "read the module's directory: %w", err)
	case len(entries) > 0:
		return core.Errorf(core.Conflict, "%s is not empty: choose another directory with --dir", dir)
	}
	return nil
}

// templateValues is what the templates of a Go module can use.
type templateValues struct {
	Module
	Path, SDKModule, SDKVersion, SDKPath, Go string
}

func (m *Module) values() templateValues {
	return templateValues{*m, "example.org/" + m.Name, sdkModule, sdkVersion, modfile.AutoQuote(cmp.Or(m.SDK, "./"+sdkDir)), goVersion}
}

// render fills in the templates of the kind.
func (m *Module) render() (map[string][]byte, error) {
	return renderTemplates(m.values(), "template/*.tmpl", "template/"+string(m.Kind)+"/*.tmpl")
}

// renderTemplates returns the output of the matching templates by base name.
func renderTemplates(values any, patterns ...string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, pattern := range patterns {
		names, err := fs.Glob(templates, pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			parsed, err := template.ParseFS(templates, name)
			if err != nil {
				return nil, err
			}
			var text bytes.Buffer
			if err := parsed.Execute(&text, values); err != nil {
				return nil, err
			}
			files[strings.TrimSuffix(path.Base(name), ".tmpl")] = text.Bytes()
		}
	}
	return files, nil
}
