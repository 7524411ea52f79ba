package simulation

import (
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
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

// swfLine returns the line of a job of one CPU and one second, with some other fields.
func swfLine(changes map[int]any) string {
	fields := strings.Fields("1 0 -1 1 1 -1 -1 -1 -1 -1 1 3")
	for at, value := range changes {
		fields[at] = fmt.Sprint(value)
	}
	return strings.Join(fields, " ") + "\n"
}

func TestSWFFieldsFallBackAndAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		fields map[int]any
		change func(*Job) // nil: it is left out
	}{
		"nothing requested": {fields: map[int]any{swfAskedCPUs: 0, swfAskedTime: 0}, change: func(*Job) {}},
		"used memory": {
			fields: map[int]any{swfAskedMemory: 0, swfUsedMemory: 1025},
			change: func(j *Job) { j.MemPerCPU = 2 },
		},
		"negative memory": {fields: map[int]any{swfUsedMemory: -5000}, change: func(*Job) {}},
		"the most memory": {
			fields: map[int]any{swfAskedMemory: 1 << 53},
			change: func(j *Job) { j.MemPerCPU = core.MaxMemoryMiB / core.MaxTasksPerJob },
		},
		"the longest limit": {
			fields: map[int]any{swfAskedTime: 1 << 40},
			change: func(j *Job) { j.Limit = core.MaxTimeLimit },
		},
		"the longest run": {
			fields: map[int]any{swfSubmit: maxTraceSeconds, swfRun: maxTraceSeconds},
			change: func(j *Job) { j.Submit, j.Run = maxTraceSeconds*time.Second, maxTraceSeconds*time.Second },
		},
		"the most CPUs": {
			fields: map[int]any{swfAskedCPUs: core.MaxTasksPerJob},
			change: func(j *Job) { j.Tasks = core.MaxTasksPerJob },
		},
		"more CPUs":              {fields: map[int]any{swfAskedCPUs: core.MaxTasksPerJob + 1}},
		"no CPUs":                {fields: map[int]any{swfUsedCPUs: 0}},
		"no time":                {fields: map[int]any{swfRun: 0}, change: func(j *Job) { j.Run = 0 }},
		"cancelled":              {fields: map[int]any{swfStatus: swfCancelled}, change: func(*Job) {}},
		"cancelled in the queue": {fields: map[int]any{swfStatus: swfCancelled, swfRun: 0}},
		"group 0":                {fields: map[int]any{swfUser: "3 0"}, change: func(j *Job) { j.Account = "group0" }},
	} {
		var file swfFile
		must(t, file.readJob(swfLine(c.fields)))
		want := Trace{LeftOut: 1}
		if c.change != nil {
			want = Trace{Jobs: []Job{{Run: time.Second, Tasks: 1, CPUsPerTask: 1, User: "user3"}}}
			c.change(&want.Jobs[0])
		}
		expect(t, name, file.Trace, want)
	}
}

func TestReadSWFRefusesALineBeyondItsLimits(t *testing.T) {
	for want, from := range map[string]io.Reader{
		"it has 19 fields":    strings.NewReader(strings.Repeat("1 ", 19)),
		"field 2 is not":      strings.NewReader(swfLine(map[int]any{swfSubmit: "NaN"})),
		"field 3 is not":      strings.NewReader(swfLine(map[int]any{swfWait: "1e16"})),
		"1: its times are":    strings.NewReader(swfLine(map[int]any{swfSubmit: maxTraceSeconds + 1})),
		"2: its times are":    strings.NewReader("\n" + swfLine(map[int]any{swfRun: maxTraceSeconds + 1})),
		"line too long":       strings.NewReader(strings.Repeat("1", maxSWFLine+1)),
		"carriage return":     strings.NewReader("; header\r" + swfLine(nil)),
		"line 1: broken pipe": io.MultiReader(strings.NewReader("1 2"), iotest.ErrReader(errors.New("broken pipe"))),
	} {
		_, err := ReadSWF(from)
		expectError(t, err, want)
	}
}

func TestSWFRecordsItsCalendarAndWaits(t *testing.T) {
	jobs := swfLine(map[int]any{swfSubmit: 300, swfWait: -7}) +
		swfLine(map[int]any{swfSubmit: 100, swfWait: 5}) +
		swfLine(map[int]any{swfSubmit: 200, swfWait: 1 << 40})
	recordedWaits := []time.Duration{5 * time.Second, maxTraceSeconds * time.Second, -time.Second}
	for header, want := range map[string]*Recorded{
		"; TimeZoneString: no/zone\n; Note: CET-1\n": {Waits: recordedWaits},
		"; UnixStartTime: 1000\t(2000)\n; UnixStartTime: unknown\n; TimeZoneString: CET-1\n": {
			Waits: recordedWaits, Start: time.Unix(1100, 0), Zone: "CET-1",
		},
	} {
		_, got, err := ReadRecordedSWF(strings.NewReader(header + jobs))
		must(t, err)
		expect(t, header, got, want)
	}
}

func TestSyntheticTraceLooksLikeAnArchive(t *testing.T) {
	trace := Synthetic(1, 5000, 6400, 0.8)
	limits, users := map[time.Duration]bool{}, map[string]bool{}
	var powersOfTwo, sameRuns, rows int
	var withinRows, betweenRows time.Duration
	for i, job := range trace.Jobs[1:] {
		before := trace.Jobs[i]
		limits[job.Limit], users[job.User] = true, true
		if job.Tasks&(job.Tasks-1) == 0 {
			powersOfTwo++
		}
		if job.Run == before.Run {
			sameRuns++
		}
		if job.User == before.User && job.Limit == before.Limit {
			withinRows += job.Submit - before.Submit
		} else {
			betweenRows += job.Submit - before.Submit
			rows++
		}
	}
	expect(t, "the machine", trace.MaxCPUs, 6400)
	expect(t, "the first submission", trace.Jobs[0].Submit, 0)
	expect(t, "the limits are few", len(limits) < 10, true)
	expect(t, "the users are many", len(users) > 50, true)
	expect(t, "most sizes are powers of two", powersOfTwo > 4000, true)
	expect(t, "the run times of a row differ", sameRuns < 500, true)
	expect(t, "the jobs of a row come close together", withinRows > 0 && withinRows < betweenRows/5 && rows > 500, true)
}
