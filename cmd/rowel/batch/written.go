package batch

import (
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
	r.written = append(slices.Clip(r.written), name+"="+value)
}

// options returns core.Submission.Options, which is never nil.
func (r *Request) options() []string { return append(append([]string{}, r.given...), r.written...) }
