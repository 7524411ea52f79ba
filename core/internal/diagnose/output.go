package diagnose

import (
	"bytes"
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// The size of an excerpt.
const (
	linesBefore  = 12 // the first failure, or the end
	linesAfter   = 4
	maxLineRunes = 240
)

// addOutput reads the error stream, or standard output if that has nothing. It sets only the fields about output.
func addOutput(ctx context.Context, d *core.Diagnosis, nodes Nodes, job *core.Job) {
	failure := job.Failed()
	errors, err := nodes.ReadExcerpt(ctx, job, wire.OutputStream_OUTPUT_STREAM_STDERR, failure.OutputOffset)
	shown, age := errors, errors.Age
	if !job.Spec.SharesOutput() && ctx.Err() == nil {
		output, outputErr := nodes.ReadExcerpt(ctx, job, wire.OutputStream_OUTPUT_STREAM_STDOUT, 0)
		if output.Age > 0 {
			age = min(cmp.Or(age, output.Age), output.Age)
		}
		newer := job.State == core.JobRunning && failure.OutputOffset == 0 && age == output.Age
		if outputErr == nil && len(output.Before) > 0 && (newer || len(errors.Before) == 0) {
			shown, err = output, nil
		}
	}
	d.Output, d.Silence = linesOf(shown), failure.Silence
	if job.State == core.JobRunning {
		d.Silence = min(age, max(time.Since(job.StartedAt), time.Millisecond)) // it may append to an older file
	}
	if err != nil && ctx.Err() != nil {
		d.OutputNote = "timed out: the node or the file system of its output does not answer"
	} else if err != nil && !wire.IsNotStored(err) {
		d.OutputNote = err.Error()
	}
}

// linesOf returns whole, printable lines around the point of an excerpt.
func linesOf(e Excerpt) string {
	before, after := e.Before, e.After
	if !bytes.HasSuffix(before, []byte{'\n'}) { // the point is within a line
		rest, more, _ := bytes.Cut(after, []byte{'\n'})
		before, after = slices.Concat(before, rest), more
	}
	first, last := slices.Collect(bytes.Lines(before)), slices.Collect(bytes.Lines(after))
	if e.Cut && len(first) > 1 {
		first = first[1:]
	}
	var text strings.Builder
	for _, line := range slices.Concat(first[max(len(first)-linesBefore, 0):], last[:min(len(last), linesAfter)]) {
		text.WriteString(printable(string(line)) + "\n")
	}
	return text.String()
}

var escapeSequence = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]`)

// printable returns what a terminal would leave of a line, without anything that would control one.
func printable(line string) string {
	line = strings.TrimRight(escapeSequence.ReplaceAllString(line, ""), "\r\n")
	line = line[strings.LastIndexByte(line, '\r')+1:] // a progress bar
	runes := []rune(strings.Map(func(r rune) rune {
		if r != '\t' && !unicode.IsGraphic(r) {
			return unicode.ReplacementChar
		}
		return r
	}, line))
	if len(runes) > maxLineRunes {
		return string(runes[:maxLineRunes]) + "…"
	}
	return string(runes)
}
