package state

import (
	"crypto/sha256"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func (b *restoration) addJob(m *wire.Job) error {
	job, err := b.readJob(m)
	if err != nil {
		return err
	}
	return b.putJob(job, b.hasher.record(job))
}

func (b *restoration) putJob(job *core.Job, hash [sha256.Size]byte) error {
	shareReason(job, b.tables.jobs.ids.get(job.ID-1))
	addCount(&b.counts, job)
	b.tables.jobs.put(job)
	b.tally.add(hash)
	return b.follows(jobRecord, string(numberKey(uint64(job.ID))))
}

// addAttempt keeps the order in which attempts ended when all of them count as changed.
func (b *restoration) addAttempt(m *wire.Job) error {
	job, err := b.readJob(m)
	if err != nil {
		return err
	}
	if !job.State.Terminal() {
		return fmt.Errorf("attempt %d of job %d is %s, which is not a final state", job.Attempt, job.ID, job.State)
	}
	if b.renew > 0 && b.tables.attempts.get(attemptKey(job)) != nil {
		return nil // a job that an earlier restore cancelled while it waited after this attempt
	}
	ended := &attempt{*job}
	b.tables.attempts.set(attemptKey(job), ended)
	return b.take(attemptRecord, triple{m.GetModifyIndex(), m.GetId(), uint64(m.GetAttempt())}.bytes(), ended)
}

// readJob returns the record in m, which shares its specification with others of its array.
func (b *restoration) readJob(m *wire.Job) (*core.Job, error) {
	shared, known := b.arrays[core.JobID(m.GetArrayId())]
	var job *core.Job
	var err error
	if known && proto.Equal(shared.message, m.GetSpec()) {
		job, err = wire.ToJobSharing(m, shared.spec)
	} else {
		job, err = wire.ToJob(m)
	}
	if err != nil {
		return nil, err
	}
	if err := b.checkJobID(job); err != nil {
		return nil, err
	}
	if job.Spec != shared.spec {
		b.shareTerms(job.Spec)
	}
	if job.ArrayID != 0 && !known {
		b.arrays[job.ArrayID] = arraySpec{message: m.GetSpec(), spec: job.Spec}
	}
	if b.renew > 0 {
		job.ModifyIndex = b.renew
	}
	return job, nil
}

func (b *restoration) checkJobID(job *core.Job) error {
	if job.ID == 0 || job.ID >= b.nextJob {
		return fmt.Errorf("job %d is not below the next ID, %d", job.ID, b.nextJob)
	}
	return nil
}

func (b *restoration) shareTerms(spec *core.JobSpec) {
	if spec.Terms != nil && !shareTerms(spec, b.terms) {
		b.terms = spec.Terms
	}
}
