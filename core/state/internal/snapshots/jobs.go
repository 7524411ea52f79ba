package snapshots

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/usage"
	"github.com/rowelhq/rowel/core/wire"
)

func (b *loader) addJob(m *wire.Job) error {
	job, err := b.readJob(m)
	if err != nil {
		return err
	}
	return b.putJob(job, b.hasher.Record(job))
}

func (b *loader) putJob(job *core.Job, hash [sha256.Size]byte) error {
	db.ShareReason(job, b.tables.Jobs.ByID.Get(job.ID-1))
	db.AddCount(&b.Counts, job)
	b.tables.Jobs.Put(job)
	b.Checksum.Add(hash)
	return b.follows(jobRecord, string(db.NumberKey(uint64(job.ID))))
}

// addAttempt keeps the order in which attempts ended when all of them count as changed.
func (b *loader) addAttempt(m *wire.Job) error {
	job, err := b.readJob(m)
	if err != nil {
		return err
	}
	if !job.State.Terminal() {
		return fmt.Errorf("attempt %d of job %d is %s, which is not a final state", job.Attempt, job.ID, job.State)
	}
	if b.renew > 0 && b.tables.Attempts.Get(db.AttemptKey(job)) != nil {
		return nil // a job that an earlier restore cancelled while it waited after this attempt
	}
	ended := &db.Attempt{Job: *job}
	b.tables.Attempts.Set(db.AttemptKey(job), ended)
	return b.take(attemptRecord, db.Triple{Major: m.GetModifyIndex(), Middle: m.GetId(), Minor: uint64(m.GetAttempt())}.Bytes(), ended)
}

// readJob returns the record in m, which shares its specification with others of its array.
func (b *loader) readJob(m *wire.Job) (*core.Job, error) {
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

func (b *loader) checkJobID(job *core.Job) error {
	if job.ID == 0 || job.ID >= b.NextJob {
		return fmt.Errorf("job %d is not below the next ID, %d", job.ID, b.NextJob)
	}
	return nil
}

func (b *loader) shareTerms(spec *core.JobSpec) {
	if spec.Terms != nil && !db.ShareTerms(spec, b.terms) {
		b.terms = spec.Terms
	}
}

func (b *loader) addPayload(m *wire.StoredPayload) error {
	payload := &db.StoredPayload{
		Job: core.JobID(m.GetJob()), Unfinished: m.GetUnfinished(), Retired: m.GetRetiredUnixNano(),
	}
	if err := b.codec.Read(payload, m, b.tables.Jobs); err != nil {
		return fmt.Errorf("payload %d: %w", payload.Job, err)
	}
	if (payload.Unfinished == 0) != (payload.Retired != 0) {
		return fmt.Errorf("payload %d is needed by no job, or is both needed and retired", payload.Job)
	}
	b.ListPayload(b.tables, payload)
	b.tables.Payloads.Set(payload.Job, payload)
	return b.take(payloadRecord, string(db.NumberKey(uint64(payload.Job))), payload)
}

func (b *loader) addRequest(m *wire.StoredRequest) error {
	request := &db.StoredRequest{Key: m.GetKey(), At: m.GetTimeUnixNano(), Incomplete: m.GetIncomplete()}
	var ids []core.JobID
	for _, id := range m.GetJobs() {
		if id == math.MaxUint64 || (len(ids) > 0 && !b.mayFollow(ids[len(ids)-1], core.JobID(id))) {
			return fmt.Errorf("request %.80q has job IDs that are not consecutive", request.Key)
		}
		ids = append(ids, core.JobID(id))
	}
	if len(ids) == 0 {
		return fmt.Errorf("request %.80q has no job", request.Key)
	}
	request.AddJobs(ids)
	b.tables.Requests.Put(request)
	return b.take(requestRecord, request.Key, request)
}

// mayFollow reports whether an ID can be the next of a request. Other jobs can come between the parts of a large one.
func (b *loader) mayFollow(last, id core.JobID) bool {
	return id == last+1 || (id > last && b.level >= feature.Backlog)
}

func (b *loader) addTask(m *wire.StoredTask) error {
	task := &db.Task{
		Kind: db.TaskKind(m.GetKind()), Job: core.JobID(m.GetJob()), Key: m.GetKey(), Turn: m.GetTurn(),
		NextKey: m.GetNextKey(), NextJob: core.JobID(m.GetNextJob()), Name: m.GetName(), Commands: m.GetCommands(),
	}
	if task.Kind == 0 || task.Kind > db.LastTaskKind {
		return core.Refuse(core.Invalid, "snapshot_task_invalid", m.GetKind())
	}
	if b.renew > 0 {
		task.Turn = b.renew
	}
	b.tables.Tasks.Put(task)
	return b.take(taskRecord, task.ID().Bytes(), task)
}

func (b *loader) addBill(m *wire.StoredBill) error {
	stored := &db.Bill{
		Payer: cluster.Payer{Account: m.GetAccount(), User: m.GetUser()},
		Bill:  cluster.Bill{Cost: m.GetCost(), At: db.FromUnixNano(m.GetTimeUnixNano()), Imported: m.GetImported(), Waived: m.GetWaived()},
	}
	b.tables.Bills.Set(stored.Payer, stored)
	return b.take(billRecord, stored.Payer.Account+"\x00"+stored.Payer.User, stored)
}

// countRates finds what the jobs that run add to restored bills, which nobody else has yet.
func (b *loader) countRates() error {
	if !b.Billing {
		return nil
	}
	for job := range b.tables.Jobs.In(db.PhaseAllocated) {
		held := usage.Billed(job)
		rate := b.Rules.Rate(job.Spec, &held)
		if rate == 0 { // suspended or free of charge, so ForgetBills may have dropped its bill
			continue
		}
		stored := b.tables.Bills.Get(b.Rules.Payer(job.Spec))
		if stored == nil {
			return fmt.Errorf("job %d is running but has no usage record", job.ID)
		}
		stored.Rate += rate
	}
	return nil
}

func (b *loader) addSteps(m *wire.StoredSteps) error {
	steps, err := wire.ToStepBatch(m.GetBatch())
	if err != nil {
		return err
	}
	if len(steps.Steps) == 0 {
		return errors.New("empty batch of steps")
	}
	batch := db.NewStepBatch(steps, m.GetPrevious(), db.FromUnixNano(m.GetTimeUnixNano()))
	b.tables.Steps.Set(batch.Index, batch)
	return b.take(stepsRecord, string(db.NumberKey(batch.Index)), batch)
}
