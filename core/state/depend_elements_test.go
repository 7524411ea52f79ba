package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// elementStanding returns the standing of the record that holds an element.
func elementStanding(r *replica, array core.JobID, index uint32) string {
	r.t.Helper()
	records, err := r.View().Resolve(element(array, index))
	if err != nil {
		r.t.Fatal(err)
	}
	if records[0].Awaits.HasReady() && isReady(records[0], index) {
		return "free"
	}
	return standing(r, records[0].ID)
}

func releaseOf(ref core.JobRef) core.Command {
	return core.ReleaseJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{ref}}, By: "ann"}
}

// An array depends on the corresponding elements of arrays 1 and 2, and on job 3. The outcome must not depend on the
// order of events, or on which of them share a log entry.
func TestArrayElementsGetTheSameVerdictInAnyOrder(t *testing.T) {
	const size = 3
	source := newRandom(t)
	for range 300 {
		r := newReplica(t)
		r.addNode("n1", 16, 0)
		r.submit(job(array(t, "0-2")), job(array(t, "0-2")), job())
		var events []core.Command
		var completed [size]int // of the three jobs that an element depends on
		end := func(id core.JobID, indices ...int) {
			state := core.JobFailed
			if source.IntN(4) > 0 {
				state = core.JobCompleted
				for _, index := range indices {
					completed[index]++
				}
			}
			report := core.JobReport{Job: r.mustStart(id, "n1"), Attempt: 1, State: state}
			events = append(events, core.ReportJobs{Reports: []core.JobReport{report}})
		}
		for index := range size {
			end(1, index)
			end(2, index)
		}
		end(3, 0, 1, 2)
		id, anyOf := r.View().state.NextJob, source.IntN(2) == 0
		events = append(events, releaseOf(element(id, 1)), submission("last", job(array(t, "0-2"),
			after(dependency(core.AfterCorr, whole(1)), dependency(core.AfterCorr, whole(2)), dependency(core.AfterOK, whole(3))),
			func(s *core.JobSpec) { s.Terms.AnyOf = anyOf })))
		source.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
		var log string
		for len(events) > 0 {
			n := 1 + source.IntN(len(events))
			r.apply(events[:n]...)
			log += fmt.Sprintf("\n%+v", events[:n])
			events = events[n:]
		}
		for index, n := range completed {
			expected := "never"
			if n == 3 || anyOf && n > 0 {
				expected = "free"
			}
			if got := elementStanding(r, id, uint32(index)); got != expected {
				t.Fatalf("element %d (any of: %v) is %s, want %s, after:%s", index, anyOf, got, expected, log)
			}
		}
		checkInvariants(t, r.View())
	}
}

func TestFailedCounterpartBlocksOnlyItsOwnElement(t *testing.T) {
	for level, expected := range map[uint32]string{3: "never", 4: "free"} {
		r := newReplica(t)
		r.Reach(level)
		r.addNode("n1", 8, 0)
		first := r.submit(job(array(t, "0-1")))[0]
		r.report(r.mustStart(first, "n1"), core.JobFailed)
		second := r.submit(job(array(t, "0-1"), after(dependency(core.AfterCorr, whole(first)))))[0]
		r.report(r.mustStart(first, "n1"), core.JobCompleted)
		want(t, "element 0", elementStanding(r, second, 0), "never")
		want(t, fmt.Sprint("element 1 at level ", level), elementStanding(r, second, 1), expected)
	}
}

func TestCorrespondenceToOneElementMeansItsArray(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	first := r.submit(job(array(t, "0-1")))[0]
	second := r.submit(job(array(t, "0-1"), after(dependency(core.AfterCorr, element(first, 1)))))[0]
	r.report(r.mustStart(first, "n1"), core.JobCompleted)
	want(t, "element 0", elementStanding(r, second, 0), "free")
	want(t, "element 1", elementStanding(r, second, 1), "waits")
}

func TestSplitElementKeepsADelayAfterAForgottenJob(t *testing.T) {
	r := newReplica(t)
	r.addNode("n1", 8, 0)
	first := r.submit(job())[0]
	second := r.submit(job(array(t, "0-1"), after(core.Dependency{Kind: core.After, On: whole(first), Delay: time.Hour})))[0]
	r.report(r.mustStart(first, "n1"), core.JobCompleted)
	r.apply(core.Forget{EndedBefore: r.now.Add(time.Hour), HistoryIndex: r.index})
	r.apply(releaseOf(element(second, 0)))
	want(t, "element 0", elementStanding(r, second, 0), "waits")
}
