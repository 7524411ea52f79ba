package history

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/core/wire"
)

const testDelimiter = "¦"

// recording returns the fields and the rows that Slurm 22.05 printed for the jobs of test/differential's history.sh.
func recording(t testing.TB) (*layout, string) {
	data, err := os.ReadFile("testdata/sacct.txt")
	if err != nil {
		t.Fatal(err)
	}
	header, rows, _ := strings.Cut(string(data), "\n")
	return fullLayout(strings.ReplaceAll(header, testDelimiter, " ")), rows
}

func convertAll(fields *layout, from io.Reader) ([]*record, error) {
	run := &move.Run{Report: func(move.Item) {}}
	f := fetcher{importer: &importer{Run: run}, wanted: map[key]uint32{}, attempts: map[uint64]attempt{}}
	err := slurmlive.ReadRows(from, len(fields.names), testDelimiter, fields.rows(func(r row) error {
		if strings.Contains(r.get("JobIDRaw"), ".") {
			f.addStep(r)
			return nil
		}
		f.wanted[rowKey(r)], f.attempts[rowKey(r).id] = 1, f.attempts[rowKey(r).id]
		f.addJob(r)
		return nil
	}))
	complete(f.records)
	return f.records, err
}

func TestRecordsPrintAsInSlurm(t *testing.T) {
	fields, rows := recording(t)
	records, err := convertAll(fields, iotest.OneByteReader(strings.NewReader(rows)))
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]func(view.Record) string{}
	for _, field := range (&acctfields.Options{Now: time.Unix(1<<32, 0)}).Fields() {
		values[field.Name] = field.Value
	}
	var got strings.Builder
	for _, r := range records {
		for _, line := range append([]view.Record{{Job: r.job}}, view.StepRecords(r.job, r.steps)...) {
			var cells []string
			for name := range strings.FieldsSeq("JobID JobIDRaw State Suspended Elapsed AllocTRES NodeList MaxRSS TotalCPU") {
				cells = append(cells, values[name](line))
			}
			fmt.Fprintln(&got, strings.Join(cells, "|"))
		}
	}
	want, err := os.ReadFile("testdata/sacct.want") // also from Slurm
	if diff := cmp.Diff(string(want), got.String()); err != nil || diff != "" {
		t.Errorf("%v (-Slurm +Rowel):\n%s", err, diff)
	}
	if spec := records[0].job.Spec; spec.Name != "a|b\n7|`c` 'd'" || spec.Comment != "x=1|\ny" {
		t.Errorf("name %q, comment %q", spec.Name, spec.Comment)
	}
	billed := map[string]uint64{"billing": 3, "cpu": 3, "gres/gpu": 3, "mem": 3072, "node": 2}
	if diff := cmp.Diff(billed, records[1].job.Named()); diff != "" {
		t.Errorf("resources of job 2 (-want +got):\n%s", diff)
	}
	if first, last := records[len(records)-2].job, records[len(records)-1].job; !first.QueuedAgain() || last.QueuedAgain() || last.Attempt != 1 {
		t.Errorf("the attempts of job 13 are %+v and %+v", first, last)
	}
	if _, err := convertAll(fields, strings.NewReader(rows[:len(rows)-9])); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("truncated output gives %v", err)
	}
}

func TestTypedGPUsCountOnce(t *testing.T) {
	list := placements("cpu=5,gres/gpu:a100=2,gres/gpu=3,mem=3M,node=2", "g[1-2]")
	if got := fmt.Sprint(list[0].Resources, list[1].Resources); list[0].Gres.Plus(list[1].Gres) != "gpu:1,gpu:a100:2" || list[0].CPUs != 3 {
		t.Errorf("placements: %s", got)
	}
}

func TestScriptsAreSplitOnlyIfUnambiguous(t *testing.T) {
	heading := func(id string) string { return "Batch Script for " + id + "\n" + strings.Repeat("-", 80) + "\n" }
	for _, tc := range []struct {
		name, version, output string
		want                  []string // of jobs 1 and 2; nil: ambiguous
	}{
		{"with newlines", "slurm-wlm 22.05.8", heading("1") + "a\n\n" + heading("2") + "NONE\n\n", []string{"a\n", ""}},
		{"without", "slurm 24.11.1", heading("1") + "a" + heading("2") + "b\n", []string{"a", "b\n"}},
		{"a heading in a script", "slurm 24.11.1", heading("1") + heading("2") + "a" + heading("2") + "b", nil},
		{"a heading in the only script", "slurm 24.11.1", heading("1") + heading("2"), []string{heading("2")}},
	} {
		owners := []*record{{}, {}}
		if tc.want != nil {
			owners = owners[:len(tc.want)]
		}
		var got []string
		if err := scriptText.assign([]byte(tc.output), []string{"1", "2"}[:len(owners)], owners, addsNewline(tc.version)); err == nil {
			for _, r := range owners {
				got = append(got, string(r.script.GetScript()))
			}
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tc.name, diff)
		}
	}
}

// FuzzRows checks that the controller can read whatever is converted.
func FuzzRows(f *testing.F) {
	fields, rows := recording(f)
	for row := range strings.SplitAfterSeq(rows, testDelimiter+"\n") {
		f.Add(row)
	}
	f.Fuzz(func(t *testing.T, output string) {
		records, _ := convertAll(fields, strings.NewReader(output))
		for _, r := range records {
			_, jobErr := wire.ToJob(wire.FromJob(r.job))
			if _, err := wire.ToSteps(wire.FromSteps(r.steps)); jobErr != nil || err != nil {
				t.Errorf("job: %v; steps: %v", jobErr, err)
			}
		}
	})
}

func TestTotalAboveTheLimitOfOneNodeIsDivided(t *testing.T) {
	if got := placements("node=4,gres/scratch=2000000", "n[1-4]")[3].Resources.Gres; got != "scratch:500000" {
		t.Errorf("a node has %q", got)
	}
}
