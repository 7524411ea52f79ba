package history_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

var muchLater = epoch.AddDate(1, 0, 0)

// readings is what the readers of a history get from it.
type readings struct {
	Usages                      history.Usages
	All                         history.Sum
	Listed, Paged, Copied, ByID []core.JobID
}

func read(t *testing.T, h *history.History) (r readings) {
	t.Helper()
	report := history.NewReport(epoch, muchLater)
	r.Usages = history.Usages{}
	err := h.Each(report.Filter(), func(job *core.Job) {
		report.Add(job)
		r.Usages.Add(job, report.Since, report.Until, muchLater)
	})
	if err != nil {
		t.Fatal(err)
	}
	all := query(t, h, history.Filter{})
	middle := all[len(all)/2]
	r.All, r.Listed = report.All, ids(all)
	r.Paged = ids(query(t, h, history.Filter{Limit: 700, From: history.Position{EndedAt: middle.EndedAt, ID: middle.ID}}))
	r.ByID = ids(query(t, h, history.Filter{IDs: []core.JobID{1, middle.ID}}))
	for mark := history.Mark(nil); ; {
		jobs, next, err := h.Ended(mark, 300)
		if err != nil {
			t.Fatal(err)
		}
		if len(jobs) == 0 {
			return r
		}
		r.Copied, mark = append(r.Copied, ids(jobs)...), next
	}
}

func sizeOf(t *testing.T, h *history.History) int64 {
	t.Helper()
	size, err := h.Size()
	if err != nil {
		t.Fatal(err)
	}
	return size
}

func TestFullHistoryKeepsEveryJobAndItsUsage(t *testing.T) {
	testenv.Slow(t)
	for name, keep := range map[string]history.Retention{
		"partly":      {MaxSize: 1 << 20},
		"all of it":   {MaxSize: 1},
		"a full disk": {Room: func() int64 { return -1 << 30 }},
	} {
		t.Run(name, func(t *testing.T) {
			h := fillWith(t, 5000)
			want, before := read(t, h), sizeOf(t, h)
			prune(t, h, keep, muchLater)
			if diff := cmp.Diff(want, read(t, h)); diff != "" || len(want.Listed) != 5000 {
				t.Errorf("of %d jobs (-before +after):\n%s", len(want.Listed), diff)
			}
			after := sizeOf(t, h)
			if after >= before || (keep.MaxSize == 1 && after > before/5) {
				t.Errorf("%d bytes became %d", before, after)
			}
		})
	}
}

func TestBackupOfSummariesIsWholeAndCountsNoJobTwice(t *testing.T) {
	testenv.Slow(t)
	h := fillWith(t, 3000)
	prune(t, h, history.Retention{MaxSize: 1}, muchLater)
	records := 0
	err := h.Export(h.Index(), func(batch *wire.ImportBatch) error {
		records += len(batch.GetOwn())
		missing, err := h.RestoreOwn(batch, false)
		if missing > 0 {
			t.Errorf("a restore adds %d records", missing)
		}
		return err
	})
	if err != nil || records != 3000 {
		t.Errorf("the backup has %d records: %v", records, err)
	}
}

func TestFullHistoryWarns(t *testing.T) {
	h := fillWith(t, 1000)
	size := sizeOf(t, h)
	for limit, warns := range map[int64]bool{2 * size: false, size + size/10: true} {
		prune(t, h, history.Retention{MaxSize: limit}, muchLater)
		if warning := h.SizeWarning(); (warning != "") != warns {
			t.Errorf("%d of %d bytes: the warning is %q", size, limit, warning)
		}
	}
}

func TestPeriodWithPrunedJobsIsRefused(t *testing.T) {
	_, h := pastOfFour(t) // 3 ends with entry 8, and 4 with entry 11
	if err := h.CheckPeriod(epoch); err != nil {
		t.Errorf("before anything is pruned: %v", err)
	}
	prune(t, h, history.Retention{MaxAge: time.Hour}, at(9).Add(time.Hour))
	if err := h.CheckPeriod(at(7)); core.CodeOf(err) != "report_period_pruned" {
		t.Errorf("a period with a pruned job: %v", err)
	}
	if err := h.CheckPeriod(at(8)); err != nil {
		t.Errorf("a later period: %v", err)
	}
}

func TestFullHistoryGivesUpTheOldestScriptsFirst(t *testing.T) {
	c, h := newCluster(t), openNew(t)
	c.apply(core.ReplaceSpec{By: "root", Spec: core.ClusterSpec{Jobs: core.JobRules{StoreScripts: true}}})
	var jobs []*core.Job
	for i := range byte(4) {
		jobs = append(jobs, c.cancel(c.submitScript(append(randomScript(1<<20), 'a'+i))))
	}
	followTo(t, h, c)
	want := query(t, h, history.Filter{})
	prune(t, h, history.Retention{MaxSize: 5 << 19}, muchLater)
	if scriptOf(t, h, jobs[0]) != "" || scriptOf(t, h, jobs[3]) == "" {
		t.Error("the oldest script has stayed, or the newest has gone")
	}
	if got := query(t, h, history.Filter{}); len(got) != 4 || got[3].Spec.WorkDir != want[3].Spec.WorkDir {
		t.Errorf("the records have changed: %v", got)
	}
}
