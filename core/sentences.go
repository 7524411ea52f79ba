package core

import (
	"cmp"
	_ "embed" // the sentences
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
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

func operandsOf(arguments []string) []any {
	operands := make([]any, len(arguments))
	for i, argument := range arguments {
		operands[i] = argument
	}
	return operands
}

const (
	minRecognizedBytes = 10 // of fixed words: "job %s: %s" alone identifies nothing
	maxRecognizedDepth = 3  // of causes
)

// template is a released sentence, split at its verbs.
type template struct {
	code     Code
	words    []string
	hasCause bool // at its end
}

var templates = sync.OnceValue(func() (all []template) {
	verb := regexp.MustCompile(`%(\[\d\])?(\.\d+)?[a-z]`)
	for line := range strings.SplitSeq(releasedSentences, "\n") {
		if code, format, found := strings.Cut(line, "\t"); found {
			words := verb.Split(strings.ReplaceAll(format, "%%", "\x00"), -1)
			for i := range words {
				words[i] = strings.ReplaceAll(words[i], "\x00", "%")
			}
			code, _, _ = strings.Cut(code, "@") // a variant: that of level 3, or one that only the API sent
			all = append(all, template{Code(code), words, strings.HasSuffix(format, "%w")})
		}
	}
	return all
})

// recognize returns the released sentence that matches the most bytes of a text with fixed words, and their number.
func recognize(text string, depth int) (best Message, most int) {
	for _, t := range templates() {
		arguments, weight := t.match(text)
		if weight == 0 {
			continue
		}
		operands := operandsOf(arguments)
		if last := len(arguments) - 1; t.hasCause && depth > 0 {
			cause, more := recognize(arguments[last], depth-1)
			if more < minRecognizedBytes {
				cause, more = Text(arguments[last]), 0
			}
			if strings.HasPrefix(string(t.code), "in_") && (more == 0 || strings.Contains(arguments[0], " ")) {
				continue // a location is one word
			}
			operands[last], weight = cause, weight+more
		}
		if weight > most {
			best, most = NewMessage(t.code, operands...), weight
		}
	}
	return best, most
}

// match returns the arguments in a text and the length of its fixed words, which is 0 if it is another sentence.
func (t template) match(text string) (arguments []string, weight int) {
	rest, found := strings.CutPrefix(text, t.words[0])
	weight = len(t.words[0])
	for i := 1; found && i < len(t.words); i++ {
		var argument string
		if i < len(t.words)-1 {
			argument, rest, found = strings.Cut(rest, t.words[i])
		} else {
			argument, found = strings.CutSuffix(rest, t.words[i])
			rest = ""
		}
		if unquoted, err := strconv.Unquote(argument); err == nil {
			argument = unquoted
		}
		arguments, weight = append(arguments, argument), weight+len(t.words[i])
	}
	if !found || rest != "" {
		return nil, 0
	}
	return arguments, weight
}
