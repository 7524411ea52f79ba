package state

import (
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// work is what entries have cost.
type work struct {
	reads, writes int // of records in the indexes, and of jobs
	kib           int // allocated
}

// countReads has every index of some tables count its reads.
func countReads(tables reflect.Value, reads *int) {
	for _, field := range tables.Fields() {
		field = reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
		if tree, is := field.Interface().(interface{ CountReads(*int) }); is {
			tree.CountReads(reads)
		} else if field.Kind() == reflect.Struct {
			countReads(field, reads)
		}
	}
}

func allocatedKiB() int {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.TotalAlloc >> 10)
}

// measure completes a request, and returns the work of its most expensive entry and that of all.
func (s *richSite) measure(r request) (most, total work) {
	var reads int
	command, tables := r(s), s.View().state.Tables
	countReads(reflect.ValueOf(&tables).Elem(), &reads)
	s.completeWith(command, func(c core.Command) core.Result {
		entry, before := encode(s.t, c), work{reads: reads, kib: allocatedKiB()}
		s.index++
		results, err := s.Apply(s.index, s.now, entry)
		if err != nil {
			s.t.Fatal(err)
		}
		w := work{reads: reads - before.reads, kib: allocatedKiB() - before.kib}
		for range s.View().JobsModifiedSince(s.index - 1) {
			w.writes++
		}
		most = work{max(most.reads, w.reads), max(most.writes, w.writes), max(most.kib, w.kib)}
		total = work{total.reads + w.reads, total.writes + w.writes, total.kib + w.kib}
		return results[0]
	})
	return most, total
}

// exceeds reports whether w is more than a multiple of another, beyond what a few more entries explain.
func (w work) exceeds(times float64, other work) bool {
	over := func(a, b, slack int) bool { return float64(a) > times*float64(b)+float64(slack) }
	return over(w.reads, other.reads, 2*smallBudget) || over(w.writes, other.writes, 4*smallBudget/db.RecordCost) || over(w.kib, other.kib, 512)
}

// smallBudget is so small that a small state fills an entry.
const smallBudget = 10 * db.RecordCost

func TestEveryKindOfCommandHasItsWorkCompared(t *testing.T) {
	kinds := (&wire.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("kind").Fields()
	for i := range kinds.Len() {
		if _, found := requestsByKind[string(kinds.Get(i).Name())]; !found {
			t.Errorf("add the most expensive shapes of %s to requestsByKind", kinds.Get(i).Name())
		}
	}
}

func eachRequest(do func(name, kind string, r request)) {
	for _, kind := range slices.Sorted(maps.Keys(requestsByKind)) {
		for _, shape := range slices.Sorted(maps.Keys(requestsByKind[kind])) {
			do(strings.TrimSpace(kind+" "+shape), kind, requestsByKind[kind][shape])
		}
	}
}

// No entry does more for a longer queue. It may read a whole array, whose size has a limit, but writes no more of a
// larger one. All entries of a request together do work in proportion to the state.
func TestNoEntryIsExpensive(t *testing.T) {
	testenv.Slow(t)
	const jobs, elements, factor = 100, 300, 4
	small, longQueue, largeArrays := newRichSite(t, jobs, elements), newRichSite(t, factor*jobs, elements), newRichSite(t, jobs, factor*elements)
	eachRequest(func(name, kind string, r request) {
		t.Run(name, func(t *testing.T) {
			if got, _ := wire.CommandName(encode(t, r(small.fork(t, smallBudget)))[0]); got != kind {
				t.Fatalf("the request is a %s", got)
			}
			most, total := small.fork(t, smallBudget).measure(r)
			mostOfLong, totalOfLong := longQueue.fork(t, smallBudget).measure(r)
			mostOfLarge, totalOfLarge := largeArrays.fork(t, smallBudget).measure(r)
			if mostOfLong.exceeds(1.25, most) {
				t.Errorf("with a longer queue, an entry costs %+v instead of %+v", mostOfLong, most)
			}
			if (work{writes: mostOfLarge.writes}).exceeds(1.25, most) || mostOfLarge.exceeds(factor+1, most) {
				t.Errorf("with larger arrays, an entry costs %+v instead of %+v", mostOfLarge, most)
			}
			if totalOfLong.exceeds(factor+2, total) || totalOfLarge.exceeds(factor+2, total) {
				t.Errorf("the request costs %+v and %+v instead of %+v", totalOfLong, totalOfLarge, total)
			}
		})
	})
}

// BenchmarkLongestEntry reports how long each request holds Apply at a time, with arrays of the largest size.
func BenchmarkLongestEntry(b *testing.B) {
	site := newRichSite(b, 100, core.MaxArrayElements)
	site.jobs = 10_000
	site.addPlainDependents()
	eachRequest(func(name, _ string, r request) {
		b.Run(name, func(b *testing.B) {
			var longest time.Duration
			for b.Loop() {
				s := site.fork(b, db.DefaultBudget)
				s.completeWith(r(s), s.timed(&longest))
			}
			b.ReportMetric(float64(longest.Microseconds())/1000, "ms/entry")
		})
	})
}

// timed returns a function that applies a command, and keeps the longest CPU time that the thread has needed for one.
func (r *replica) timed(longest *time.Duration) func(core.Command) core.Result {
	cpuTime := func() time.Duration {
		var now unix.Timespec
		must(unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now))
		return time.Duration(now.Nano())
	}
	return func(c core.Command) core.Result {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		entry := encode(r.t, c)
		r.index++
		began := cpuTime()
		results, err := r.Apply(r.index, r.now, entry)
		*longest = max(*longest, cpuTime()-began)
		if err != nil {
			r.t.Fatal(err)
		}
		return results[0]
	}
}

// BenchmarkFullCommands reports the time of the largest commands that are not about the queue's shape.
func BenchmarkFullCommands(b *testing.B) {
	reserved := func(repeat time.Duration) func(r *replica) core.Command {
		return func(r *replica) core.Command {
			r.specify(func(s *core.ClusterSpec) { s.Reservations = repeatingReservations(500, repeat) })
			_, command := r.changedSpec(func(s *core.ClusterSpec) { s.Accounts = []core.Account{{Name: "new"}} })
			return command
		}
	}
	starts := func(r *replica, n int) (plan core.Plan) {
		r.addNode("n1", 1<<16, 0)
		for _, id := range r.submitMany(n, func(int, *core.JobSpec) {}) {
			plan.Starts = append(plan.Starts, core.Start{Job: id, Nodes: []string{"n1"}})
		}
		return plan
	}
	for name, prepare := range map[string]func(r *replica) core.Command{
		"edit beside daily reservations":  reserved(24 * time.Hour),
		"edit beside weekly reservations": reserved(7 * 24 * time.Hour),
		"starts":                          func(r *replica) core.Command { return core.ApplyPlan{Plan: starts(r, 1024)} },
		"reports": func(r *replica) core.Command {
			var ended core.ReportJobs
			for _, id := range r.plan(starts(r, 1000).Starts...).Started {
				ended.Reports = append(ended.Reports, core.JobReport{Job: id, Attempt: 1, State: core.JobCompleted})
			}
			return ended
		},
		"submissions": func(*replica) core.Command { return submission("large", manySpecs(core.MaxSubmissions)...) },
		"submissions with dependencies": func(r *replica) core.Command {
			terms := awaiting(core.AfterOK, r.submitMany(100, func(int, *core.JobSpec) {})...)
			return submission("large", slices.Repeat([]core.JobSpec{job(onTerms(*terms))}, core.MaxSubmissions)...)
		},
		"a table in place of another": func(r *replica) core.Command {
			r.install(plugin(core.PluginAutomation, cron, "1.0.0"), cron)
			r.activate(cronActivation())
			r.complete(largeTable(core.MaxSubmissions))
			return largeTable(core.MaxSubmissions)
		},
		"a cancellation of a table's jobs": func(r *replica) core.Command {
			r.install(plugin(core.PluginAutomation, cron, "1.0.0"), cron)
			r.activate(cronActivation())
			r.complete(largeTable(core.MaxSubmissions))
			return cancelOf(core.JobSelection{Filter: core.JobFilter{Users: []string{"ann"}}})
		},
		"a removal of 1,000 nodes": func(r *replica) core.Command {
			var names []string
			for i := range 1000 {
				names = append(names, fmt.Sprint("n", i))
				r.addNode(names[i], 4, 0)
			}
			return core.RemoveNodes{Names: names}
		},
	} {
		b.Run(name, func(b *testing.B) {
			var longest time.Duration
			for b.Loop() {
				r := newReplica(b)
				r.completeWith(prepare(r), r.timed(&longest))
			}
			b.ReportMetric(float64(longest.Microseconds())/1000, "ms/entry")
		})
	}
}
