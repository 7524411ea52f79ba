package main

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

const module = "github.com/rowelhq/rowel"

// event is a line of go test -json.
type event struct {
	Action     string
	Package    string
	Test       string
	Output     string
	OutputType string  // "error" for the first line of a message that fails a test
	Elapsed    float64 // in seconds
}

type testID struct{ pkg, name string }

// testTime is the duration of a top-level test. That of a test with parallel subtests excludes theirs, so the longest
// subtest stands for it.
type testTime struct {
	testID
	took time.Duration
}

// testFailure is a failed test with the first lines of its first errors.
type testFailure struct {
	testID
	messages []string
}

const maxMessages = 3

// testOutput turns the events of go test -json back into text, without the output of the tests that pass or are
// skipped. Other lines pass through.
type testOutput struct {
	log      io.Writer
	err      error // the first of log
	partial  []byte
	held     map[testID][]byte   // the output of the tests that have not ended
	errors   map[testID][]string // the first of those tests
	longest  map[testID]testTime // by top-level test
	failures []testFailure
}

func newTestOutput(log io.Writer) *testOutput {
	return &testOutput{log: log, held: map[testID][]byte{}, errors: map[testID][]string{}, longest: map[testID]testTime{}}
}

func (o *testOutput) Write(p []byte) (int, error) {
	o.partial = append(o.partial, p...)
	complete := bytes.LastIndexByte(o.partial, '\n') + 1
	for line := range bytes.Lines(o.partial[:complete]) {
		o.read(line)
	}
	o.partial = o.partial[complete:]
	return len(p), o.err
}

// Close writes the output of the tests that never ended, as after a panic or a timeout.
func (o *testOutput) Close() error {
	o.release(func(testID) bool { return true })
	o.write(o.partial)
	return o.err
}

func (o *testOutput) times() []testTime { return slices.Collect(maps.Values(o.longest)) }

func (o *testOutput) read(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil || e.Action == "" {
		o.write(line)
		return
	}
	id := testID{pkg: strings.TrimPrefix(e.Package, module+"/"), name: e.Test}
	if e.Test == "" {
		if strings.HasPrefix(e.Output, "FAIL") {
			o.release(func(test testID) bool { return test.pkg == id.pkg })
		}
		if e.Output != "PASS\n" {
			o.write([]byte(e.Output))
		}
		return
	}
	switch e.Action {
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			o.held[id] = append(o.held[id], e.Output...)
		}
		if e.OutputType == "error" && len(o.errors[id]) < maxMessages {
			o.errors[id] = append(o.errors[id], strings.TrimSpace(e.Output))
		}
	case "fail":
		o.write(o.held[id])
		o.noteFailure(id)
		fallthrough
	case "pass", "skip":
		delete(o.held, id)
		delete(o.errors, id)
		o.measure(testTime{testID: id, took: time.Duration(e.Elapsed * float64(time.Second))})
	}
}

func (o *testOutput) noteFailure(id testID) {
	if messages := o.errors[id]; len(messages) > 0 { // otherwise a subtest has failed
		o.failures = append(o.failures, testFailure{testID: id, messages: messages})
	}
}

func (o *testOutput) measure(test testTime) {
	top := test.testID
	top.name, _, _ = strings.Cut(test.name, "/")
	if test.took >= o.longest[top].took {
		o.longest[top] = test
	}
}

// release writes the held output of the chosen tests.
func (o *testOutput) release(chosen func(testID) bool) {
	byName := func(a, b testID) int { return strings.Compare(a.pkg+" "+a.name, b.pkg+" "+b.name) }
	for _, id := range slices.SortedFunc(maps.Keys(o.held), byName) {
		if chosen(id) {
			o.write([]byte("--- UNFINISHED: " + id.name + "\n"))
			o.write(o.held[id])
			delete(o.held, id)
		}
	}
}

func (o *testOutput) write(text []byte) {
	if o.err == nil {
		_, o.err = o.log.Write(text)
	}
}
