package abi

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestReference lists the types, columns and constants with their comments, for authors in other languages.
func TestReference(t *testing.T) {
	var records, tables, constants string
	paths, _ := filepath.Glob("*.go")
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if d, ok := d.(*ast.GenDecl); ok {
				records += describeStruct(d, "| field | type | meaning |", jsonCells)
				tables += describeStruct(d, "| field | column | meaning |", columnCells)
				constants += describeConstants(d)
			}
		}
	}
	testenv.Reference(t, "../../docs/reference/abi.md", "# Fields of the plugin ABI\n\nGenerated from `sdk/abi`; [the ABI](../plugins/abi.md) has the rules. "+
		"Descriptions use Go's names of fields and [constants](#constants).\nA note in bold also applies to the following fields of its group.\n"+
		"\n## JSON\n"+records+"\n## Columns\n"+tables+"\n## Constants\n"+constants)
	for _, c := range namedColumns() {
		if !strings.Contains(tables, fmt.Sprintf(" %d (%s)", c.id, c.element())) {
			t.Errorf("the reference lacks column %d", c.id)
		}
	}
}

func commentText(c *ast.CommentGroup) string { return strings.Join(strings.Fields(c.Text()), " ") }

func meaning(above, beside *ast.CommentGroup) string {
	text := commentText(beside)
	if above != nil {
		text = "**" + strings.ReplaceAll(commentText(above), "*", `\*`) + "** " + text
	}
	return strings.ReplaceAll(strings.TrimSpace(text), "|", `\|`)
}

func describeStruct(d *ast.GenDecl, header string, cells func(string, *ast.Field) string) (rows string) {
	spec, ok := d.Specs[0].(*ast.TypeSpec)
	if !ok || !spec.Name.IsExported() {
		return ""
	}
	if s, ok := spec.Type.(*ast.StructType); ok {
		for _, f := range s.Fields.List {
			if first := cells(spec.Name.Name, f); first != "" {
				rows += "| " + first + " | " + meaning(f.Doc, f.Comment) + " |\n"
			}
		}
	}
	if rows == "" {
		return ""
	}
	return fmt.Sprintf("\n### %s\n\n%s\n\n%s\n| --- | --- | --- |\n%s", spec.Name, commentText(d.Doc), header, rows)
}

func jsonCells(_ string, f *ast.Field) string {
	if f.Tag == nil || strings.Contains(f.Tag.Value, `"-"`) {
		return ""
	}
	name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
	return "`" + name + "` | `" + strings.TrimPrefix(types.ExprString(f.Type), "*") + "`"
}

// columnCells finds the columns of a struct's field by their addresses in a Picture.
func columnCells(owner string, f *ast.Field) string {
	var p Picture
	numbers := map[unsafe.Pointer]string{}
	add := func(c inputColumn) {
		numbers[c.at] = fmt.Sprintf("%d (%s)", c.id, namedColumn{inputColumn: c}.element())
		if c.input != "" {
			numbers[c.at] += " with `" + c.input + "`"
		}
	}
	for _, c := range p.columns(0, 0, 0, 0, 0) {
		add(inputColumn{column: c})
	}
	for _, c := range p.inputColumns(0, 0, 0) {
		add(c)
	}
	var found []string
	var walk func(reflect.Value)
	walk = func(v reflect.Value) {
		for field, value := range v.Fields() {
			if value.Kind() == reflect.Struct {
				walk(value)
			} else if v.Type().Name() == owner && len(f.Names) > 0 && field.Name == f.Names[0].Name {
				found = append(found, numbers[value.Addr().UnsafePointer()])
			}
		}
	}
	walk(reflect.ValueOf(&p).Elem())
	if cmp.Or(found...) == "" {
		return ""
	}
	return f.Names[0].Name + " | " + strings.Join(found, "; ")
}

func describeConstants(d *ast.GenDecl) (rows string) {
	for i, spec := range d.Specs {
		if v, ok := spec.(*ast.ValueSpec); ok && d.Tok == token.CONST && v.Names[0].IsExported() {
			for j := i; v.Values == nil; j-- {
				v.Values = d.Specs[j].(*ast.ValueSpec).Values
			}
			value := strings.ReplaceAll(types.ExprString(v.Values[0]), "iota", strconv.Itoa(i))
			rows += fmt.Sprintf("| %s | `%s` | %s |\n", v.Names[0], value, meaning(v.Doc, v.Comment))
		}
	}
	if rows == "" {
		return ""
	}
	return "\n" + commentText(d.Doc) + "\n\n| constant | value | meaning |\n| --- | --- | --- |\n" + rows
}
