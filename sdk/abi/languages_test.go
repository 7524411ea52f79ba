package abi

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unsafe"
)

var update = flag.Bool("update", false, "regenerate the column tables of the C, AssemblyScript and Rust SDKs")

// namedColumn is a column with its name in the other SDKs.
type namedColumn struct {
	inputColumn
	name    string // in camel case
	counter string // the field of C's picture that holds its length, if any
}

func namedColumns() (columns []namedColumn) {
	var p Picture
	names := map[unsafe.Pointer]string{}
	for table, value := range reflect.ValueOf(&p).Elem().Fields() {
		if value.Kind() == reflect.Struct {
			for _, field := range reflect.VisibleFields(table.Type) {
				prefix := map[string]string{"Gres": "gres"}[table.Name]
				prefix = cmp.Or(prefix, strings.TrimSuffix(strings.ToLower(table.Name), "s"))
				names[value.FieldByIndex(field.Index).Addr().UnsafePointer()] = prefix + field.Name
			}
		}
	}
	irregular := map[uint16]string{
		columnSets: "setBits", columnStringEnds: "stringEnds", columnStringBytes: "stringBytes",
		columnTakesEnd: "takesEnd", columnTakesLimit: "takesLimit", columnTakesAmount: "takesAmount",
	}
	counters := map[string]string{
		"gresKind": "kinds", "demandWhole": "demands", "limitLeft": "limits", "levelTier": "levels", "promiseJob": "promises",
		"usageAccount": "usages", "quotaScope": "quotas", "finishedJob": "finished",
		"deviceNode": "devices", "deviceuseRunning": "deviceuses", "reclaimJob": "reclaims", "reclaimHolder": "holders",
		"componentJob": "components", "alternativeJob": "alternatives",
	}
	add := func(c inputColumn) {
		name := cmp.Or(irregular[c.id], names[c.at])
		columns = append(columns, namedColumn{c, name, counters[name]})
	}
	for _, c := range p.columns(0, 0, 0, 0, 0) {
		add(inputColumn{column: c})
	}
	for _, c := range p.inputColumns(0, 0, 0) {
		c.column = c.optional()
		add(c)
	}
	return columns
}

func (c namedColumn) snake() string {
	return strings.ToLower(regexp.MustCompile(`([a-z])([A-Z])`).ReplaceAllString(c.name, "${1}_$2"))
}

func (c namedColumn) element() string {
	return map[uint8]string{typeU8: "u8", typeU32: "u32", typeU64: "u64", typeI64: "i64"}[c.kind]
}

// note formats the input that the column requires, if any.
func (c namedColumn) note(format string) string {
	if c.input == "" {
		return ""
	}
	return fmt.Sprintf(format, `input "`+c.input+`"`+map[reference]string{toString: ", a string", toList: ", a list of pairs"}[c.refers])
}

func (c namedColumn) cField() string {
	element := map[uint8]string{typeU8: "uint8_t", typeU32: "uint32_t", typeU64: "uint64_t", typeI64: "int64_t"}[c.kind]
	if c.id == columnStringBytes {
		element = "char"
	}
	note := c.note(" /* %s */")
	if c.omissible {
		note = cmp.Or(note, " /* optional */")
	}
	line := fmt.Sprintf("\tconst %s *%s;%s\n", element, c.snake(), note)
	if c.counter != "" {
		line = "\tuint32_t " + c.counter + "; /* rows */\n" + line
	}
	return line
}

func (c namedColumn) cCase() string {
	if c.counter != "" {
		return fmt.Sprintf("\t\tcase %d: p->%s = at, p->%s = length; break;\n", c.id, c.snake(), c.counter)
	}
	return fmt.Sprintf("\t\tcase %d: p->%s = at; break;\n", c.id, c.snake())
}

func (c namedColumn) assemblyScript() string {
	value := map[int]string{1: "usize = column", 4: "Words = words", 8: "Longs = longs"}[c.width()]
	if c.omissible {
		value = fmt.Sprintf("Rows<%s> = new Rows<%[1]s>", c.element())
	}
	return fmt.Sprintf("  %s: %s(%d);%s\n", c.name, value, c.id, c.note(" // %s"))
}

func (c namedColumn) rust() string {
	return fmt.Sprintf("%s    %d %s: %s = %d,\n", c.note("    /// With the %s.\n"), c.id, c.snake(), c.element(), c.kind)
}

func TestOtherLanguagesHaveEveryColumn(t *testing.T) {
	table := func(line func(namedColumn) string) (text string) {
		for _, c := range namedColumns() {
			text += line(c)
		}
		return text
	}
	for _, region := range []struct{ file, name, want string }{
		{"c/rowel.h", "version", fmt.Sprintf("#define ROWEL_MINOR %d\n", Minor)},
		{"c/rowel.h", "columns", table(namedColumn.cField)},
		{"c/rowel.h", "cases", table(namedColumn.cCase)},
		{"assemblyscript/rowel.ts", "version", fmt.Sprintf("export const MINOR: i32 = %d;\n", Minor)},
		{"assemblyscript/rowel.ts", "columns", table(namedColumn.assemblyScript)},
		{"rust/src/columns.rs", "columns", fmt.Sprintf(
			"pub const MINOR: u16 = %d;\n\ncrate::picture::columns! {\n%s}\n", Minor, table(namedColumn.rust))},
	} {
		text, err := os.ReadFile("../" + region.file)
		at := regexp.MustCompile(`BEGIN GENERATED ` + region.name + `.*\n((?:.*\n)*?).*END GENERATED`).FindSubmatchIndex(text)
		switch {
		case at == nil:
			t.Errorf("sdk/%s has no generated region %q: %v", region.file, region.name, err)
		case *update:
			if err := os.WriteFile("../"+region.file, fmt.Appendf(nil, "%s%s%s", text[:at[2]], region.want, text[at[3]:]), 0o644); err != nil {
				t.Fatal(err)
			}
		case string(text[at[2]:at[3]]) != region.want:
			t.Errorf("the region %q of sdk/%s is stale: run go test ./sdk/abi -update", region.name, region.file)
		}
	}
}
