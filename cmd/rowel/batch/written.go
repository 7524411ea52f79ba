package batch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
)

// noteWritten keeps an option's text for admission rules, unless the script or the environment has it.
func (r *Request) noteWritten(s Setting) {
	name, value := s.Option.Name, s.Value
	if name == "wrap" || name == "export" || len(value) > core.MaxCommentBytes || !utf8.ValidString(value) {
		value = ""
	}
	r.written = append(r.written, name+"="+value)
}

// options returns core.Submission.Options, which is never nil.
func (r *Request) options() []string { return append(append([]string{}, r.given...), r.written...) }

// Defined returns the options that were given, as sbatch --verbose lists them, or nil without that option.
func (r *Request) Defined(debug bool) (lines []string) {
	if !debug && !r.steps.verbose {
		return nil
	}
	values := map[string]string{}
	for _, s := range r.applied {
		values[s.Option.Name] = cmp.Or(s.Value, "set")
	}
	const rule = "-------------------- --------------------"
	for _, name := range slices.Sorted(maps.Keys(values)) {
		lines = append(lines, fmt.Sprintf("%-20s: %s", name, values[name]))
	}
	return slices.Concat([]string{"defined options", rule}, lines, []string{rule, "end of defined options"})
}
