package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// ParseSpec decodes and checks the text of a file with a cluster's specification: JSON if
// the name or a leading brace says so, else HCL. The result is normalized. The error is Problems.
func ParseSpec(filename string, src []byte) (*core.ClusterSpec, error) {
	return ParseSections(filename, src, SpecSections(), &core.ClusterSpec{})
}

// SpecSections returns the names of the blocks and keys at the top of a specification.
func SpecSections() []string { return namesIn(reflect.TypeFor[core.ClusterSpec]()) }

// ParseSections is ParseSpec for some of the [SpecSections]. It takes the others from current, whatever the file has.
func ParseSections(filename string, src []byte, sections []string, current *core.ClusterSpec) (*core.ClusterSpec, error) {
	spec := &core.ClusterSpec{}
	var problems Problems
	at := source{file: filename, keys: map[string]hcl.Range{}}
	if strings.EqualFold(filepath.Ext(filename), ".json") || bytes.HasPrefix(bytes.TrimSpace(src), []byte("{")) {
		if problem := inputfile.CheckJSON(src); problem != nil {
			return nil, textProblem(filename, problem)
		}
		if err := decodeJSON(src, spec); err != nil {
			problems.add(jsonRange(filename, src, err), "", "%v", err)
			return nil, problems.err()
		}
		*spec = spec.WithoutRetiredKeys()
	} else {
		body, err := parseHCL(filename, src)
		if err != nil {
			return nil, err
		}
		d := decoder{file: reflect.TypeOf(*spec), source: at, problems: &problems}
		d.block(body, reflect.ValueOf(spec).Elem(), "")
	}
	for field, value := range reflect.ValueOf(spec).Elem().Fields() {
		if !slices.Contains(sections, nameOf(field)) {
			value.Set(reflect.ValueOf(current).Elem().FieldByIndex(field.Index))
		}
	}
	for i := range spec.Partitions {
		if p := &spec.Partitions[i]; p.Nodes == core.AllNodes { // Apply would take it for the name of a node
			p.Nodes, p.Select = "", ""
		}
	}
	for i, r := range spec.Reservations {
		if !r.TimeZone.Valid() {
			spec.Reservations[i].TimeZone = core.ZoneRule(inputfile.ZoneRuleOf(string(r.TimeZone)))
		}
	}
	spec.Normalize()
	told := slices.Clone(problems)
	for _, p := range spec.Check() {
		// What follows from a reported problem is not reported again.
		if !slices.ContainsFunc(told, func(t Problem) bool { return p.At == t.Key || strings.HasPrefix(p.At, t.Key+".") }) {
			problems.add(at.at(p.At), p.At, "%s", p.Text)
		}
	}
	if err := problems.err(); err != nil {
		return nil, err
	}
	return spec, nil
}

func decodeJSON(src []byte, spec *core.ClusterSpec) error {
	decoder := json.NewDecoder(bytes.NewReader(src))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(spec)
	if errors.Is(err, io.EOF) {
		return errors.New("the file is empty")
	}
	return err
}

// jsonRange returns where an error of encoding/json is, as far as it says so.
func jsonRange(filename string, src []byte, err error) hcl.Range {
	at := hcl.Range{Filename: filename}
	mismatch, found := errors.AsType[*json.UnmarshalTypeError](err)
	if !found {
		return at
	}
	before := src[:min(mismatch.Offset, int64(len(src)))]
	at.Start.Line = bytes.Count(before, []byte("\n")) + 1
	at.Start.Column = len(before) - bytes.LastIndexByte(before, '\n')
	return at
}

// FormatSpec writes a normalized specification as HCL, which ParseSpec reads back as the
// same value.
func FormatSpec(spec *core.ClusterSpec) []byte {
	var out bytes.Buffer
	for i, block := range specBlocks(new(spec.WithoutRetiredKeys())) {
		if i > 0 {
			out.WriteByte('\n')
		}
		fmt.Fprint(&out, block.text)
	}
	return out.Bytes()
}
