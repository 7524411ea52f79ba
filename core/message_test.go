package core

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core/internal/feature"
)

func TestRefusalKeepsItsCodeInAnyContext(t *testing.T) {
	refusal := Refuse(NotFound, "job_unknown", 1)
	for text, err := range map[string]error{
		`job 1 does not exist`:                    refusal,
		`submission 2 of 3: job 1 does not exist`: Refuse(NotFound, "in_submission", 2, 3, refusal),
		`drain: job 1 does not exist; sorry`:      fmt.Errorf("drain: %w; sorry", refusal),
		`late: job 1 does not exist`:              Errorf(Unavailable, "late: %w", refusal),
		"job 1 does not exist\nEOF":               errors.Join(refusal, io.EOF),
	} {
		m := MessageOf(err)
		arguments, _ := m.Specific().Parts()
		if err.Error() != text || m.String() != text || CodeOf(err) != "job_unknown" || !slices.Equal(arguments, []string{"1"}) {
			t.Errorf("%q: error %q, message %q, code %s %q", text, err, m, CodeOf(err), arguments)
		}
	}
	if err := Refuse(Invalid, "request_invalid", io.EOF); !errors.Is(err, io.EOF) || KindOf(err) != Invalid {
		t.Errorf("%v has lost its cause or kind", err)
	}
	if CodeOf(nil) != "" || CodeOf(io.EOF) != CodeOther || CodeOf(errors.New("job 7: no jobs on Sundays")) != CodeOther {
		t.Error("an error that is no refusal has a specific code")
	}
}

func TestCodeOfALaterReleaseIsShownWithItsArguments(t *testing.T) {
	if got := NewMessage("from_the_future", "a", 2).String(); got != "from_the_future a 2" {
		t.Errorf("got %q", got)
	}
}

var verbs = regexp.MustCompile(`%(\[\d\])?(\.\d+)?[a-z%]`)

// sample returns a message with an operand for each verb of a code's sentence.
func sample(code Code, file string) Message {
	_, format, _ := strings.Cut(file, "\n"+string(code)+"\t")
	format, _, _ = strings.Cut(format, "\n")
	var operands []any
	for _, verb := range verbs.FindAllString(format, -1) {
		if strings.HasSuffix(verb, "w") {
			operands = append(operands, NewMessage("no_leader"))
		} else if verb != "%%" && verb != "%[1]d" && (verb != "%[1]s" || len(operands) == 0 || strings.Contains(format, "]w")) {
			operands = append(operands, fmt.Sprint("x", len(operands)))
		}
	}
	return NewMessage(withoutVariant(code), operands...)
}

func withoutVariant(code Code) Code {
	name, _, _ := strings.Cut(string(code), "@")
	return Code(name)
}

func TestEverySentenceTakesTheOperandsOfItsReleasedWordings(t *testing.T) {
	var listed []Code
	for _, match := range regexp.MustCompile("(?m)^(.*)\t").FindAllStringSubmatch(currentSentences, -1) {
		listed = append(listed, Code(match[1]))
	}
	if !slices.Equal(listed, Codes()) {
		t.Error("sentences.txt is not sorted, or has a code twice")
	}
	for _, code := range listed {
		for level := uint32(1); level <= feature.Codes; level++ {
			if text := sample(code, currentSentences).SentenceAt(level); strings.Contains(text, "%!") {
				t.Errorf("%s at level %d: %s", code, level, text)
			}
		}
	}
	for code := range releasedFormats() {
		if !slices.Contains(listed, withoutVariant(code)) {
			t.Errorf("the released code %s is missing in sentences.txt", code)
		}
	}
}

func TestReleasedSentencesNeverChange(t *testing.T) {
	if sum := fmt.Sprintf("%x", sha256.Sum256([]byte(releasedSentences))); sum != "3b18ead6d3555127675d3c2d605e96efd3ea871e209a9a946a1282ea4e579658" {
		t.Errorf("sentences_released.txt has the checksum %s: restore it, and reword sentences.txt instead", sum)
	}
}

func FuzzMessage(f *testing.F) {
	f.Add(`submission 1 of 2: partition "x" does not exist; this cluster has: a`, 10)
	f.Add("job : job : job : \xff%s\x00"+strings.Repeat("ä", 300), 129)
	f.Fuzz(func(t *testing.T, text string, limit int) {
		if Text(text).String() != text {
			t.Errorf("free text %q became %q", text, Text(text))
		}
		if found := Text(text).Specific(); text != "" && !slices.Contains(Codes(), found.Code()) {
			t.Errorf("%q has the unknown code %q", text, found.Code())
		}
		limit %= 4096
		short := NewMessage("in_job", text, NewMessage("in_problems", Text(text), Text(text))).Shortened(limit)
		if got := short.String(); !utf8.ValidString(got) || len(got) > 3*(max(limit, 0)+3*minArgumentBytes) {
			t.Errorf("shortened to %d bytes: %q", limit, got)
		}
	})
}

// A controller that was built with an older version of Unicode stores the same sentence.
func TestSentenceQuotesAsTheReleasesDid(t *testing.T) {
	got := NewMessage("upload_not_found", "a\U0001FAE9").SentenceAt(feature.Codes - 1)
	if !strings.Contains(got, `"a\U0001fae9"`) {
		t.Errorf("got %s", got)
	}
	if err := ValidateNodeName("n\U0001FAE9"); err == nil || strings.ContainsRune(err.Error(), '\U0001FAE9') {
		t.Errorf("got %v", err)
	}
}
