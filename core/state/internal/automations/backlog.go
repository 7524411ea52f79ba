package automations

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

// control applies the command of an action about a job. An action on an array's record is about all its elements, and
// no proposer repeats it: the backlog takes the rest, and the later actions on that array, in their order.
func (e *Executor) control(job *core.Job, command core.Command) (core.Controlled, error) {
	task := db.Task{Kind: db.FinishCommands, Job: job.PayloadID()}
	if unfinished := e.Task(task.ID()); unfinished != nil {
		task.Commands = append(slices.Clip(unfinished.Commands), encode(command))
		e.Schedule(task)
		return core.Controlled{}, nil
	}
	done, rest, err := e.applyPart(command)
	if rest != nil {
		task.Commands = [][]byte{encode(rest)}
		e.Schedule(task)
	}
	return done, err
}

// FinishCommand is one step of db.FinishCommands. It returns false if no command is left.
func (e *Executor) FinishCommand(task *db.Task) bool {
	if len(task.Commands) == 0 {
		return false
	}
	command, err := wire.DecodeCommand(task.Commands[0])
	task.Commands = task.Commands[1:]
	if err != nil { // a restored snapshot can hold anything
		return true
	}
	if _, rest, _ := e.applyPart(command); rest != nil { // the action was accepted, whatever its elements say now
		task.Commands = slices.Concat([][]byte{encode(rest)}, task.Commands)
	}
	return true
}

func encode(command core.Command) []byte {
	data, err := wire.EncodeCommand(command)
	db.Must(err) // its values were decoded
	return data
}

// applyPart applies a command about jobs as far as the entry has room, and returns the command for the rest, or nil.
func (e *Executor) applyPart(command core.Command) (done core.Controlled, rest core.Command, err error) {
	from := func(s *core.JobSelection) {
		if done.Next != nil {
			s.From = *done.Next
		}
	}
	switch c := command.(type) {
	case core.CancelJobs:
		done, err = e.Queue.Cancel(c)
		from(&c.JobSelection)
		rest = c
	case core.HoldJobs:
		done, err = e.Queue.Hold(c)
		from(&c.JobSelection)
		rest = c
	case core.ReleaseJobs:
		done, err = e.Queue.Release(c)
		from(&c.JobSelection)
		rest = c
	case core.RequeueJobs:
		done, err = e.Queue.Requeue(c)
		from(&c.JobSelection)
		rest = c
	case core.UpdateJobs:
		done, err = e.Queue.Update(c)
		from(&c.JobSelection)
		rest = c
	case core.SuspendJobs:
		done, err = e.Queue.Suspend(c)
		from(&c.JobSelection)
		rest = c
	case core.ResumeJobs:
		done, err = e.Queue.Resume(c)
		from(&c.JobSelection)
		rest = c
	}
	if done.Next == nil {
		rest = nil
	}
	return done, rest, err
}

// ReserveAnnotations removes the hints that users have written under an automation's name before it was installed.
// From then on the API refuses such hints. The automation is not called until they are gone.
func (e *Executor) ReserveAnnotations(name string) {
	if e.Has(feature.Backlog) {
		e.Schedule(AnnotationsTask(name))
		return
	}
	e.Flush()
	for _, job := range slices.Collect(db.Records(e.Tables.Jobs.ByID)) {
		e.removeAnnotations(job, name)
	}
}

// AnnotationsTask returns the task of ReserveAnnotations.
func AnnotationsTask(name string) db.Task {
	return db.Task{Kind: db.RemoveAnnotations, Key: db.HashName(0, name), Name: name}
}

// RemoveNextAnnotations is one step of db.RemoveAnnotations. It returns false if no job is left.
func (e *Executor) RemoveNextAnnotations(task *db.Task) bool {
	var job *core.Job
	for job = range db.Since(e.Tables.Jobs.ByID, task.NextJob) {
		break
	}
	if job != nil {
		e.Spend(db.ReadCost * (2 + len(job.Spec.On().Hints)))
		task.NextJob = job.ID + 1
		e.removeAnnotations(job, task.Name)
	}
	return job != nil
}

func (e *Executor) removeAnnotations(job *core.Job, name string) {
	for _, hint := range job.Spec.On().Hints {
		if key, _, _ := strings.Cut(hint, "="); strings.HasPrefix(key, name+".") {
			db.Must(e.annotate(e.Job(job.ID), key, ""))
		}
	}
}
