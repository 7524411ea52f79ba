package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/test/testenv"
)

const jsonManualIntro = `# JSON output

With ~--json~, a command prints one JSON object, unless its section says otherwise. This page is generated from the output types;
~cmd/rowel/testdata/json~ has tested examples. The Slurm commands print [Slurm's layout](../slurm.md) instead.

- Fields are never renamed or removed. They are always present, except those marked optional, which are omitted when empty.
- An unknown or inapplicable value is ~null~, except that lists and maps are empty.
- Times are RFC 3339 strings in UTC. Fields that end in ~_seconds~ are durations, and those that end in ~_mib~ are in MiB.
- In the tables, ~a.b~ is a field of the object ~a~, and ~a[].b~ a field of each item of the list ~a~.

## export

The cluster's [specification](../specification.md), with the keys of its file. Default values are omitted.
`

// TestJSONManualIsMadeOfTheOutputTypes keeps docs/reference/json.md current. A struct is a command's output if its comment
// matches outputComment, and the line comment of each field is the field's description.
func TestJSONManualIsMadeOfTheOutputTypes(t *testing.T) {
	const path = "../../docs/reference/json.md"
	m := loadOutputTypes(t)
	page := m.render()
	testenv.Reference(t, path, page)

	documented := map[string]bool{"export": true}
	for _, o := range m.types {
		for _, use := range o.commands {
			documented[use] = true
		}
	}
	withJSON := commandsWithJSON("", newApp(nil).Commands)
	for _, name := range withJSON {
		if !documented[name] {
			t.Errorf("rowel %s has --json, but no type's comment says that it is its JSON output", name)
		}
	}
	for use := range documented {
		if !slices.ContainsFunc(withJSON, func(name string) bool { return strings.HasPrefix(use+" ", name+" ") }) {
			t.Errorf("docs/reference/json.md describes %q, which is not a command with --json", use)
		}
	}
}

// commandsWithJSON lists the native commands that have --json.
func commandsWithJSON(prefix string, commands []*cli.Command) (names []string) {
	for _, c := range commands {
		names = append(names, commandsWithJSON(prefix+c.Name+" ", c.Subcommands)...)
		hasJSON := slices.ContainsFunc(c.Flags, func(f cli.Flag) bool {
			flag, ok := f.(*cli.BoolFlag)
			return ok && flag.Name == "json"
		})
		if hasJSON && c.Category != command.CategorySlurm {
			names = append(names, prefix+c.Name)
		}
	}
	return names
}

var (
	outputComment = regexp.MustCompile(`^\w+ is (one line of )?the JSON output of ([^.]+)\.(.*)`)
	pageName      = regexp.MustCompile(`docs/([\w/-]+\.md)`)
	capital       = regexp.MustCompile(`\B[A-Z][a-z]`)
)

// leafTypes describes the types that are not expanded into fields.
var leafTypes = map[string]string{
	"time.Time":        "time",
	"core.Duration":    "string",
	"core.JobState":    "string",
	"core.Partition":   "object with the keys of a partition in the [specification](../specification.md)",
	"core.Reservation": "object with the keys of a reservation in the [specification](../specification.md)",
}

// outputType is a type declaration in a package that contributes to JSON output.
type outputType struct {
	pkg, name string
	expr      ast.Expr
	commands  []string // the commands that print it as their whole output
	note      string
	uses      int // the fields that have this type
}

type jsonManual struct {
	t     *testing.T
	types map[string]*outputType // by package.Name
}

func loadOutputTypes(t *testing.T) *jsonManual {
	m := &jsonManual{t: t, types: map[string]*outputType{}}
	for _, dir := range []string{"internal/*", "internal/*/*", "../../core", "../../core/cluster", "../../core/activation", "../../core/agent"} {
		paths, _ := filepath.Glob(dir + "/*.go")
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, decl := range file.Decls {
				if decl, ok := decl.(*ast.GenDecl); ok && decl.Tok == token.TYPE {
					m.add(file.Name.Name, decl)
				}
			}
		}
	}
	return m
}

func (m *jsonManual) add(pkg string, decl *ast.GenDecl) {
	for _, spec := range decl.Specs {
		spec := spec.(*ast.TypeSpec)
		o := &outputType{pkg: pkg, name: spec.Name.Name, expr: spec.Type}
		if match := outputComment.FindStringSubmatch(oneLine(decl.Doc)); match != nil {
			o.commands = strings.Split(strings.Replace(match[2], " and ", ", ", 1), ", ")
			if o.note = match[3]; match[1] != "" {
				o.note = "One object per line." + o.note
			}
		}
		m.types[pkg+"."+o.name] = o
	}
}

func oneLine(comment *ast.CommentGroup) string {
	return strings.Join(strings.Fields(comment.Text()), " ")
}

// hasSection reports whether a struct gets its own table. Others are listed under the one field that uses them.
func (o *outputType) hasSection() bool { return o.commands != nil || o.uses > 1 }

func (o *outputType) title() string {
	if o.commands != nil {
		return strings.Join(o.commands, ", ")
	}
	return o.noun() + " object"
}

func (o *outputType) noun() string {
	return strings.ToLower(capital.ReplaceAllString(strings.TrimSuffix(o.name, "Output"), " $0"))
}

func (m *jsonManual) render() string {
	all := slices.Collect(maps.Values(m.types))
	for _, o := range all {
		if o.commands != nil {
			m.countUses(o)
		}
	}
	all = slices.DeleteFunc(all, func(o *outputType) bool { return !o.hasSection() })
	slices.SortFunc(all, func(a, b *outputType) int {
		return cmp.Or(min(len(b.commands), 1)-min(len(a.commands), 1), strings.Compare(a.title(), b.title()))
	})
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(jsonManualIntro, "~", "`"))
	for i, o := range all {
		if i > 0 && all[i-1].title() == o.title() {
			m.t.Errorf("two types have the heading %q: rename one", o.title())
		}
		fmt.Fprintf(&b, "\n## %s\n\n", o.title())
		if o.note != "" {
			fmt.Fprintf(&b, "%s\n\n", strings.TrimSpace(o.note))
		}
		b.WriteString("| field | type | description |\n| --- | --- | --- |\n")
		m.writeFields(&b, o, "")
	}
	return b.String()
}

func (m *jsonManual) countUses(o *outputType) {
	for _, field := range o.expr.(*ast.StructType).Fields.List {
		if _, nested, _ := m.describe(o.pkg, field.Type); nested != nil {
			if nested.uses++; nested.uses == 1 && nested.commands == nil {
				m.countUses(nested)
			}
		}
	}
}

func (m *jsonManual) writeFields(b *strings.Builder, o *outputType, prefix string) {
	for _, field := range o.expr.(*ast.StructType).Fields.List {
		kind, nested, path := m.describe(o.pkg, field.Type)
		if field.Names == nil { // embedded
			if nested != nil {
				m.writeFields(b, nested, prefix)
			} else {
				fmt.Fprintf(b, "| `%s*` | | all fields of an %s |\n", prefix, kind)
			}
			continue
		}
		if !field.Names[0].IsExported() {
			continue
		}
		text := oneLine(field.Comment)
		if field.Tag == nil || text == "" {
			m.t.Errorf("%s.%s.%s needs a JSON tag, and a line comment that describes it", o.pkg, o.name, field.Names[0])
			continue
		}
		name, options, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
		if options != "" {
			kind += ", optional"
		}
		fmt.Fprintf(b, "| `%s` | %s | %s |\n", prefix+name, kind, pageName.ReplaceAllString(text, "[$1](../$1)"))
		if nested != nil && !nested.hasSection() {
			m.writeFields(b, nested, prefix+name+path+".")
		}
	}
}

// describe returns the JSON type of a Go type in pkg. If it contains a struct, path is "[]" for each list around it.
func (m *jsonManual) describe(pkg string, expr ast.Expr) (kind string, nested *outputType, path string) {
	switch e := expr.(type) {
	case *ast.StarExpr:
		kind, nested, path = m.describe(pkg, e.X)
		return kind + " or null", nested, path
	case *ast.ArrayType:
		if item, ok := e.Elt.(*ast.Ident); ok && item.Name == "byte" {
			return "base64 string", nil, ""
		}
		kind, nested, path = m.describe(pkg, e.Elt)
		return "list of " + strings.TrimSuffix(kind, " or null"), nested, "[]" + path
	case *ast.MapType:
		kind, nested, path = m.describe(pkg, e.Value)
		return "map of " + kind, nested, ".*" + path
	case *ast.SelectorExpr:
		return m.describe(e.X.(*ast.Ident).Name, e.Sel)
	case *ast.Ident:
		if kind := cmp.Or(leafTypes[pkg+"."+e.Name], basicKind(e.Name)); kind != "" {
			return kind, nil, ""
		}
		if o := m.types[pkg+"."+e.Name]; o != nil {
			if _, ok := o.expr.(*ast.StructType); !ok {
				return m.describe(o.pkg, o.expr)
			} else if !o.hasSection() {
				return "object", o, ""
			}
			return fmt.Sprintf("[%s](#%s)", o.noun(), strings.NewReplacer(",", "", " ", "-").Replace(o.title())), o, ""
		}
	}
	m.t.Fatalf("unsupported type %v in package %s: add its directory to loadOutputTypes, or the type to leafTypes", expr, pkg)
	return "", nil, ""
}

func basicKind(name string) string {
	switch strings.TrimRight(name, "0123456789") {
	case "string":
		return "string"
	case "bool":
		return "boolean"
	case "int", "uint":
		return "integer"
	case "float":
		return "number"
	}
	return ""
}
