package config

import (
	"encoding"
	"reflect"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/inputfile"
)

// The schema of a file is the tags of a struct and its blocks: a tagged struct is a block,
// any other tagged field a key. Core's values have json tags, and hcl tags where a file
// says it otherwise.

// nameOf returns what a file calls a field, or nothing. The label of a block has none, nor has a retired key.
func nameOf(field reflect.StructField) string {
	tag, tagged := field.Tag.Lookup("hcl")
	if !tagged {
		tag = field.Tag.Get("json")
	}
	name, option, _ := strings.Cut(tag, ",")
	if tag == "-" || (tagged && option == "label") {
		return ""
	}
	return name
}

// labelOf returns the index of the field that holds the label of a block.
func labelOf(block reflect.Type) int {
	for i := range block.NumField() {
		if strings.HasSuffix(block.Field(i).Tag.Get("hcl"), ",label") {
			return i
		}
	}
	panic("config: a labelled block has no field for its label")
}

// fieldOf returns the index of the field of a block that has a name.
func fieldOf(block reflect.Type, name string) (index int, found bool) {
	for i := range block.NumField() {
		if name != "" && nameOf(block.Field(i)) == name {
			return i, true
		}
	}
	return 0, false
}

// namesIn returns the names of a block's keys and blocks, in the order of the struct.
func namesIn(block reflect.Type) []string {
	var names []string
	for i := range block.NumField() {
		if name := nameOf(block.Field(i)); name != "" {
			names = append(names, name)
		}
	}
	return names
}

func isBlock(field reflect.Type) bool {
	return field.Kind() == reflect.Struct && !isText(field) || isLabelled(field)
}

// isText reports whether a value is written as a text that it reads itself.
func isText(field reflect.Type) bool {
	return reflect.PointerTo(field).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// isLabelled reports whether a field holds the blocks of one name, each with a label.
func isLabelled(field reflect.Type) bool {
	return field.Kind() == reflect.Slice && field.Elem().Kind() == reflect.Struct
}

// keys returns every dotted key that a file of a schema may set, but for those of labelled
// blocks.
func keys(file reflect.Type) []string {
	var all []string
	for _, name := range namesIn(file) {
		index, _ := fieldOf(file, name)
		if field := file.Field(index).Type; isLabelled(field) {
			continue
		} else if isBlock(field) {
			for _, inner := range keys(field) {
				all = append(all, name+"."+inner)
			}
			continue
		}
		all = append(all, name)
	}
	return all
}

// suggestion returns a remedy for a name that a block of a file does not have: the nearest
// name in it, else the places that have this very name, else all that would be right.
func suggestion(file, block reflect.Type, name string) string {
	valid := namesIn(block)
	if near := nearest(name, valid); near != "" {
		return "did you mean " + near + "?"
	}
	var elsewhere []string
	for _, key := range keys(file) {
		if key == name || strings.HasSuffix(key, "."+name) {
			elsewhere = append(elsewhere, key)
		}
	}
	if len(elsewhere) > 0 {
		return "did you mean " + strings.Join(elsewhere, " or ") + "?"
	}
	slices.Sort(valid)
	return "valid here: " + strings.Join(valid, ", ")
}

// nearest returns the candidate with the fewest edits from name, or "" when all differ
// by more than a third of their letters.
func nearest(name string, candidates []string) string {
	best, fewest := "", 0
	for _, candidate := range candidates {
		if len(name) > 2*len(candidate) {
			continue // too far, and perhaps too long to measure
		}
		edits := inputfile.TypoDistance(name, candidate)
		if edits <= max(1, len(candidate)/3) && (best == "" || edits < fewest) {
			best, fewest = candidate, edits
		}
	}
	return best
}
