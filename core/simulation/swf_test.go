package simulation

import (
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestReadSWFTakesWhatArchivesHave(t *testing.T) {
	file, err := os.Open("testdata/archive.swf")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	got, err := ReadSWF(file)
	if err != nil {
		t.Fatal(err)
	}
	want := &Trace{MaxNodes: 4, MaxCPUs: 16, LeftOut: 2, Jobs: []Job{
		{Run: 100 * time.Second, Limit: 5 * time.Minute, Tasks: 4, CPUsPerTask: 1, MemPerCPU: 2, User: "user3", Account: "group1"},
		{Submit: 2 * time.Minute, Run: time.Minute, Limit: 10 * time.Minute, Tasks: 8, CPUsPerTask: 1, User: "user7", Account: "group1"},
		{Submit: 150 * time.Second, Run: 2 * time.Hour, Limit: core.Unlimited, Tasks: 1, CPUsPerTask: 1, MemPerCPU: 2, User: "user0"},
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	result := simulate(t, got, 4, 4, "")
	if result.Jobs != 3 || result.Unfit != 0 || result.Wait.Most != 0 {
		t.Errorf("the trace comes out as %+v", result)
	}
}

func TestReadSWFNamesTheLineThatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		"":                                "the trace has no runnable job",
		"; MaxProcs: 16\n1 2 3\n":         "line 2: it has 3 fields",
		"\n1 0 0 x 4 0 0 4 300 0 1 3":     `line 2: field 4 is not a number: "x"`,
		"1 -5 0 10 4 0 0 4 300 0 1 3":     "line 1: its times are out of range",
		strings.Repeat("1", maxSWFLine+1): "read the trace: ",
	} {
		if _, err := ReadSWF(strings.NewReader(text)); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q gives %v, want %q", text, err, want)
		}
	}
}

func FuzzReadSWF(f *testing.F) {
	archive, err := os.ReadFile("testdata/archive.swf")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(archive))
	f.Add("1 0 0 1e10 4 0 0 NaN 300 0 1 3")
	f.Fuzz(func(t *testing.T, text string) {
		trace, err := ReadSWF(strings.NewReader(text))
		if err != nil {
			return
		}
		last := time.Duration(0)
		for _, job := range trace.Jobs {
			spec := job.spec(64)
			if err := spec.Validate(); err != nil || job.Submit < last || job.Run < 0 {
				t.Errorf("%q gives the job %+v: %v", text, job, err)
			}
			last = job.Submit
		}
	})
}

func TestSyntheticTracesAreRealAndTheSame(t *testing.T) {
	trace := Synthetic(1, 5000, 6400, 0.8)
	if !reflect.DeepEqual(trace, Synthetic(1, 5000, 6400, 0.8)) || reflect.DeepEqual(trace, Synthetic(2, 5000, 6400, 0.8)) {
		t.Error("equal seeds make other traces, or others the same")
	}
	work, serial, last := 0.0, 0, time.Duration(0)
	for _, job := range trace.Jobs {
		spec := job.spec(64)
		if err := spec.Validate(); err != nil || job.Submit < last || job.Run > job.Limit+time.Second || job.Tasks > 6400 {
			t.Fatalf("%+v: %v", job, err)
		}
		last = job.Submit
		work += job.Run.Seconds() * float64(job.Tasks)
		if job.Tasks == 1 {
			serial++
		}
	}
	if load := work / 6400 / last.Seconds(); load < 0.75 || load > 0.85 {
		t.Errorf("the load is %.2f, want 0.8", load)
	}
	if serial < 1000 || serial > 4000 {
		t.Errorf("%d of 5000 jobs are serial", serial)
	}
}

func TestCurveKeepsItsSumHoweverLongItGets(t *testing.T) {
	var c Curve
	c.add(0, 10, 1)
	c.add(100*time.Hour+time.Second, 0, 0)
	c.add(200*time.Hour, 0, 0)
	sum := 0.0
	for _, busy := range c.Busy {
		sum += busy * c.Step.Seconds()
	}
	if len(c.Busy) > curvePoints || sum < 3_600_009 || sum > 3_600_011 {
		t.Errorf("%d steps of %v hold %v CPU seconds", len(c.Busy), c.Step, sum)
	}
}
