package core

import (
	"cmp"
	_ "embed" // the sentences
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/internal/quoting"
)

//go:embed sentences.txt
var currentSentences string

//go:embed sentences_released.txt
var releasedSentences string

// The formats by code. Every verb takes a string, and the causes are the last one.
var (
	currentFormats  = sync.OnceValue(func() map[Code]string { return parseSentences(currentSentences) })
	releasedFormats = sync.OnceValue(func() map[Code]string { return parseSentences(releasedSentences) })
)

func parseSentences(file string) map[Code]string {
	formats := map[Code]string{}
	verbs := strings.NewReplacer("%%", "%%", "%d", "%s", "%v", "%s", "%w", "%s", "]d", "]s", "]w", "]s")
	for line := range strings.SplitSeq(file, "\n") {
		if code, format, found := strings.Cut(line, "\t"); found {
			formats[Code(code)] = verbs.Replace(format)
		}
	}
	return formats
}

// Codes returns all codes of this release, sorted.
func Codes() []Code { return slices.Sorted(maps.Keys(currentFormats())) }

// String returns the message's sentence.
func (m Message) String() string { return m.SentenceAt(feature.Codes) }

// SentenceAt returns the sentence that a cluster below feature.Codes stores. From that level on, it equals String.
func (m Message) SentenceAt(level uint32) string {
	if m == (Message{}) {
		return ""
	}
	arguments, causes := m.Parts()
	if len(causes) > 0 {
		lines := make([]string, len(causes))
		for i, cause := range causes {
			lines[i] = cause.SentenceAt(level)
		}
		arguments = append(arguments, strings.Join(lines, "\n"))
	}
	format := currentFormats()[m.Code()]
	if level < feature.Codes {
		format = cmp.Or(releasedFormats()[m.Code()], format)
	}
	if level < feature.Wording {
		format = cmp.Or(releasedFormats()[m.Code()+"@3"], format)
	}
	if format == "" { // a later release's code
		return strings.Join(append([]string{string(m.Code())}, arguments...), " ")
	}
	operands := make([]any, len(arguments))
	for i, argument := range arguments {
		operands[i] = quoting.Stable(argument)
	}
	return fmt.Sprintf(format, operands...)
}
