package input

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
)

var start = time.Unix(1000, 0)

func build(source eligible.Source, now time.Time) *Builder {
	q, w, b := &eligible.Queue{}, &window.Window{}, &Builder{}
	q.Update(eligible.Scope{Source: source, Now: now})
	w.Select(q, window.Options{Size: 10})
	b.Build(w, uint64(now.Unix()))
	return b
}

func eachColumn(name string, v reflect.Value, visit func(string, reflect.Value)) {
	if v.Kind() == reflect.Slice {
		visit(name[1:], v)
	}
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		eachColumn(name+"."+v.Type().Field(i).Name, v.Field(i), visit)
	}
}

func TestFingerprintCoversEveryColumn(t *testing.T) {
	ignored := []string{
		"Jobs.Priority", "Running.Priority", "Running.End", "Nodes.Load", "Usage.Used", "Quotas.Used",
		"Promises.Job", "Promises.At", "Promises.End", "Promises.Node", "Promises.Tasks", "Promises.Gres",
	}
	b, columns := build(synthetic.New(start), start), 0
	eachColumn("", reflect.ValueOf(&b.Picture).Elem(), func(name string, column reflect.Value) {
		columns++
		expect := func(change string, do func()) {
			before := b.Fingerprint()
			do()
			if changed := b.Fingerprint() != before; changed == slices.Contains(ignored, name) {
				t.Errorf("%s in %s: the fingerprint changed: %v", change, name, changed)
			}
		}
		expect("a new row", func() { column.Set(reflect.Append(column, reflect.Zero(column.Type().Elem()))) })
		expect("another value", func() { column.Index(column.Len() - 1).Set(reflect.ValueOf(1).Convert(column.Type().Elem())) })
	})
	if columns < 90 {
		t.Errorf("only %d columns were changed", columns)
	}
}

func TestFingerprintFollowsTimeLimitsButNotTheTime(t *testing.T) {
	source := synthetic.New(start)
	first := build(source, start).Fingerprint()
	if build(source, start.Add(2*time.Hour)).Fingerprint() != first {
		t.Error("the time changed the fingerprint")
	}
	source.Running[0].Spec.TimeLimit += time.Minute
	if build(source, start).Fingerprint() == first {
		t.Error("a running job's time limit did not change the fingerprint")
	}
}
