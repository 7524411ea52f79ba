package history

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	batchJobs  = 500
	batchBytes = 4 << 20

	// A job's steps must fit in one API message. Beyond the first size they lose their detailed usage.
	detailedStepBytes = 4 << 20
	maxStepBytes      = 20 << 20 // by core.Step.Size, which is over three times their encoded size

	// settleTime is how long after a job's end Slurm may still record the end of its steps.
	settleTime = 10 * time.Minute

	// requeueGap tells a requeue from the reuse of an ID: it is the most between an attempt's end and the next submission.
	requeueGap = 24 * time.Hour
)

// record is a job on its way to Rowel.
type record struct {
	job    *core.Job
	steps  []core.Step
	size   int // of the steps
	digest uint32
	script wire.JobScript
}

func (r *record) key() key { return key{uint64(r.job.ID), r.job.SubmittedAt.Unix()} }

// attempt is the last row that was read of an ID.
type attempt struct {
	uid              string
	submitted, ended time.Time
	number           uint32  // from 0
	record           *record // nil: it is not wanted
}

// fetcher converts the rows of one query, which come in order of submission, each job before its steps.
type fetcher struct {
	*importer
	wanted   map[key]uint32 // digests; a job is deleted once it is read
	attempts map[uint64]attempt
	records  []*record
	current  *record // nil: its steps are skipped
	size     int
}

// fetch reads jobs with their steps, and stores them. A query by period would omit the steps that ended before it.
func (im *importer) fetch(ctx context.Context, entries []entry) error {
	f := fetcher{importer: im, wanted: map[key]uint32{}, attempts: map[uint64]attempt{}}
	for _, e := range entries {
		f.wanted[e.key], f.attempts[e.id] = e.digest, attempt{}
	}
	readAt := time.Now()
	err := query(ctx, im.Slurm, im.fields, []string{jobsOption(entries)}, func(r row) error {
		if strings.Contains(r.get("JobIDRaw"), ".") {
			f.addStep(r)
			return nil
		}
		if f.size > batchBytes {
			if err := f.flush(ctx, readAt); err != nil {
				return err
			}
		}
		names, err := im.UserNames(ctx, r.get("User"))
		if err != nil {
			return err
		}
		r.renameUser(names)
		f.addJob(r)
		return nil
	})
	if err == nil {
		err = f.flush(ctx, readAt)
	}
	if err == nil && len(f.wanted) > 0 {
		return fmt.Errorf("incomplete output of Slurm's sacct: %d listed jobs are missing; see slurmdbd's log, and repeat the import", len(f.wanted))
	}
	return err
}

func jobsOption(entries []entry) string {
	ids := make([]string, len(entries))
	for i, e := range entries {
		ids[i] = strconv.FormatUint(e.id, 10)
	}
	slices.Sort(ids)
	return "--jobs=" + strings.Join(slices.Compact(ids), ",")
}

func (f *fetcher) addJob(r row) {
	f.current = nil
	k := rowKey(r)
	last, asked := f.attempts[k.id]
	if !asked { // another element of an array
		return
	}
	next := attempt{uid: r.get("UID"), submitted: r.time("Submit"), ended: r.time("End")}
	if last.uid == next.uid && next.submitted.Sub(last.ended) < requeueGap {
		if last.submitted.Equal(next.submitted) {
			return // sacct repeats a job whose reservation has changed
		}
		next.number = last.number + 1
		if last.record != nil {
			last.record.job.RequeuedBy = requeuedBySlurm
		}
	}
	if digest, wanted := f.wanted[k]; wanted {
		delete(f.wanted, k)
		if job, err := toJob(r, next.number); err != nil {
			f.leave("job "+r.get("JobID"), err.Error())
		} else {
			f.current = &record{job: job, digest: digest}
			f.records = append(f.records, f.current)
			f.size += len(job.Imported()) + len(job.Spec.Terms.AdminComment) + 32*len(job.Placements)
		}
	}
	next.record = f.current
	f.attempts[k.id] = next
}

func (f *fetcher) addStep(r row) {
	to := f.current
	if to == nil {
		return
	}
	step, known := toStep(r, to.job)
	switch {
	case !known:
		f.leave("step "+r.get("JobID"), "its kind is unknown")
		return
	case !step.State.Terminal() && time.Since(to.job.EndedAt) < settleTime:
		to.digest = 0 // the next pass reads it again
		f.unsettled = true
		return
	case to.size > maxStepBytes:
		f.leave("job "+to.job.DisplayID(), fmt.Sprintf("its steps after the first %d, because there are too many", len(to.steps)))
		f.current = nil
		return
	case to.size > detailedStepBytes:
		step.Imported = step.Imported.Resources()
	}
	to.job.Usage.MaxRSS = max(to.job.Usage.MaxRSS, step.Usage.MaxRSS)
	to.steps = append(to.steps, step)
	to.size += step.Size()
	f.size += step.Size()
}

// flush stores the records that were read, in batches of a bounded size.
func (f *fetcher) flush(ctx context.Context, readAt time.Time) error {
	records := f.records
	f.records, f.size = nil, 0
	complete(records)
	return f.withScripts(ctx, records, func(records []*record) error {
		for len(records) > 0 {
			batch := &wire.ImportBatch{Id: make([]byte, 16), ReadUnixNano: readAt.UnixNano()}
			rand.Read(batch.Id)
			for size := 0; len(records) > 0; records = records[1:] {
				r := records[0]
				job := &wire.ImportedJob{Job: wire.FromJob(r.job), Steps: wire.FromSteps(r.steps), Script: &r.script, Digest: r.digest}
				if size += proto.Size(job); size > batchBytes && len(batch.Jobs) > 0 {
					break
				}
				batch.Jobs = append(batch.Jobs, job)
			}
			if err := f.store(ctx, batch); err != nil {
				return err
			}
		}
		return nil
	})
}

// complete sets what only a job's steps or its other components tell.
func complete(records []*record) {
	sizes := map[core.JobID]uint32{}
	for _, r := range records {
		r.job.Interactive = len(r.steps) > 0 && r.job.Spec.Terms.HetOffset == 0 &&
			!slices.ContainsFunc(r.steps, func(s core.Step) bool { return s.ID == core.BatchStep }) && r.digest != 0
		sizes[r.job.HetLeader()] = max(sizes[r.job.HetLeader()], r.job.Spec.Terms.HetSize)
	}
	for _, r := range records {
		r.job.Spec.Terms.HetSize = sizes[r.job.HetLeader()]
	}
}
