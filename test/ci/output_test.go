package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const events = `go test ./...
{"ImportPath":"b","Action":"build-output","Output":"b.go:1: syntax error\n"}
{"Action":"output","Package":"a","Test":"TestGood","Output":"noise\n"}
{"Action":"output","Package":"a","Test":"TestBad/x","Output":"=== RUN   TestBad/x\n"}
{"Action":"output","Package":"a","Test":"TestBad/x","Output":"    a_test.go:6: progress\n"}
{"Action":"output","Package":"a","Test":"TestBad/x","Output":"    a_test.go:7: wrong\n","OutputType":"error"}
{"Action":"output","Package":"a","Test":"TestBad/x","Output":"        details\n","OutputType":"error-continue"}
{"Action":"output","Package":"a","Test":"TestHangs","Output":"panic: test timed out\n"}
{"Action":"output","Package":"github.com/rowelhq/rowel/c","Test":"TestKilled","Output":"last words\n"}
{"Action":"pass","Package":"a","Test":"TestGood","Elapsed":2}
{"Action":"fail","Package":"a","Test":"TestBad/x","Elapsed":7}
{"Action":"skip","Package":"a","Test":"TestBad/y","Elapsed":1}
{"Action":"fail","Package":"a","Test":"TestBad","Elapsed":0}
{"Action":"output","Package":"a","Output":"FAIL\ta\t9s\n"}
{"Action":"output","Package":"d","Output":"PASS\n"}
{"other":"JSON"}
no newline`

func TestOutputKeepsWhatExplainsAFailure(t *testing.T) {
	const want = `go test ./...
b.go:1: syntax error
    a_test.go:6: progress
    a_test.go:7: wrong
        details
--- UNFINISHED: TestHangs
panic: test timed out
FAIL	a	9s
{"other":"JSON"}
--- UNFINISHED: TestKilled
last words
no newline`
	var log strings.Builder
	output := newTestOutput(&log)
	for piece := range slices.Chunk([]byte(events), 7) {
		_, _ = output.Write(piece)
	}
	if err := output.Close(); err != nil || log.String() != want {
		t.Errorf("%v\n%s", err, &log)
	}
	var summary strings.Builder
	writeFailures(&summary, []result{{name: "test", failures: output.failures}})
	if want := "Failed in test: a TestBad/x\n  a_test.go:7: wrong\n"; summary.String() != want {
		t.Errorf("the summary is %q, want %q", &summary, want)
	}
	var times []string
	for _, test := range output.times() {
		times = append(times, fmt.Sprint(test.pkg, " ", test.name, " ", test.took))
	}
	if slices.Sort(times); !slices.Equal(times, []string{"a TestBad/x 7s", "a TestGood 2s"}) {
		t.Errorf("the times are %q", times)
	}
}

func FuzzOutput(f *testing.F) {
	f.Add(events, 40)
	f.Fuzz(func(t *testing.T, text string, at int) {
		var whole, split strings.Builder
		at = min(max(at, 0), len(text))
		for log, pieces := range map[*strings.Builder][]string{&whole: {text}, &split: {text[:at], text[at:]}} {
			output := newTestOutput(log)
			for _, piece := range pieces {
				_, _ = output.Write([]byte(piece))
			}
			_ = output.Close()
		}
		if whole.String() != split.String() {
			t.Errorf("split at %d, it gives %q, not %q", at, &split, &whole)
		}
	})
}
