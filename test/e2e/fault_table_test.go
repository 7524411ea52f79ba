package e2e

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write the table of faults into docs/benchmarks.md")

// outcome is what a fault came to, counted from when it happened.
type outcome struct {
	unready, gone time.Duration
	resumed       time.Duration // until the others had taken more jobs; 0: there were none
	line          string        // of the death
}

// outcome returns the times of a controller that has exited.
func (d *departure) outcome(resumed time.Duration, line string) outcome {
	<-d.polled
	<-d.ended
	return outcome{d.unready, d.exited, resumed, line}
}

func (o outcome) String() string {
	if o.unready == 0 {
		return "no 503, " + brief(o.gone)
	}
	return fmt.Sprintf("%s, %s", brief(o.unready), brief(o.gone))
}

// faultTable collects outcomes by the names of the faults: to a controller that is alone, and to the leader of three.
type faultTable struct {
	mu             sync.Mutex
	alone, leading map[string]outcome // guarded by mu
}

var outcomes = faultTable{alone: make(map[string]outcome), leading: make(map[string]outcome)}

const faultColumns = "| fault | single controller: unready, exited | leader of three: unready, exited | next 20 jobs accepted | logged kind |"

var kindOfDeath = regexp.MustCompile(`kind=(\S+)`)

// String is the table in Markdown.
func (f *faultTable) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n|%s\n", faultColumns, strings.Repeat(" --- |", 5))
	for _, fault := range deadly {
		alone, leading := f.alone[fault.name], f.leading[fault.name]
		kind := "?"
		if found := kindOfDeath.FindStringSubmatch(leading.line); found != nil {
			kind = found[1]
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | `%s` |\n", fault.name, alone, leading, brief(leading.resumed), kind)
	}
	return b.String()
}

// record adds an outcome to one column. After the last one it prints the table, and with -update writes it to the manual.
func (f *faultTable) record(t *testing.T, column map[string]outcome, fault string, o outcome) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	column[fault] = o
	if len(f.alone) < len(deadly) || len(f.leading) < len(deadly) {
		return
	}
	t.Logf("\n%s", f)
	if !*update {
		return
	}
	const manual = "../../docs/benchmarks.md"
	text, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(text), faultColumns)
	_, after, ended := strings.Cut(rest, "\n\n")
	if ended { // otherwise the table ends the file
		after = "\n" + after
	}
	if !found {
		t.Fatalf("%s has no table that begins with %q", manual, faultColumns)
	}
	if err := os.WriteFile(manual, []byte(before+f.String()+after), 0o644); err != nil {
		t.Fatal(err)
	}
}
