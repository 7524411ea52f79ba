package jobflag

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// ParseRef parses one job reference, such as 7, 7_3 or 7+1.
func ParseRef(text string) (core.JobRef, error) {
	ref, err := notation.ParseJob(text)
	if err != nil {
		return core.JobRef{}, command.UsageErrorf("%w", err)
	}
	return ref, nil
}

// ParseRefs parses lists of job references, including ranges such as 7_[1-3].
func ParseRefs(texts []string) ([]core.JobRef, error) {
	refs, err := notation.ParseJobs(strings.Join(texts, ","))
	if err != nil {
		return nil, command.UsageErrorf("%w", err)
	}
	return refs, nil
}

// RefersTo reports whether ref names the job, its whole array or heterogeneous job, or one of its elements.
func RefersTo(ref core.JobRef, j *core.Job) bool {
	if ref.Offset != nil {
		return ref.ID == j.HetLeader() && *ref.Offset == j.Spec.On().HetOffset
	}
	if ref.Index == nil {
		return ref.ID == j.ID || ref.ID == j.WholeID()
	}
	if j.ArrayMaster() {
		return ref.ID == j.ArrayID && j.ArrayPending.Contains(*ref.Index)
	}
	return ref.ID == j.ArrayID && *ref.Index == j.ArrayIndex
}

// IDs are references for a request that takes only numbers. The reply is then narrowed to the named components.
type IDs []core.JobRef

// ParseIDs parses IDs of jobs and components, and rejects array elements.
func ParseIDs(texts []string) (ids IDs, _ error) {
	for _, text := range texts {
		ref, err := ParseRef(text)
		if err != nil {
			return nil, err
		}
		if ref.Index != nil {
			return nil, command.UsageErrorf("%q is an element of an array: give the array, %d", text, ref.ID)
		}
		ids = append(ids, ref)
	}
	return ids, nil
}

// Numbers returns the IDs for the request.
func (ids IDs) Numbers() (numbers []core.JobID) {
	for _, ref := range ids {
		numbers = append(numbers, ref.ID)
	}
	return numbers
}

// Select keeps the named records, each attempt once. Without IDs it keeps all.
func (ids IDs) Select(jobs []*core.Job) []*core.Job { return slices.DeleteFunc(jobs, ids.unwanted()) }

// unwanted returns the test with which Select removes records.
func (ids IDs) unwanted() func(*core.Job) bool {
	byID, seen := map[core.JobID][]core.JobRef{}, map[[4]int64]bool{}
	for _, ref := range ids {
		byID[ref.ID] = append(byID[ref.ID], ref)
	}
	return func(j *core.Job) bool {
		if len(ids) == 0 {
			return false
		}
		names := func(ref core.JobRef) bool { return RefersTo(ref, j) }
		key := [4]int64{int64(j.ID), int64(j.Attempt), j.SubmittedAt.UnixNano(), j.EndedAt.UnixNano()}
		repeated := seen[key]
		seen[key] = true
		return repeated || !slices.ContainsFunc(byID[j.ID], names) && !slices.ContainsFunc(byID[j.WholeID()], names)
	}
}

// OneRecord returns the reference that names a record and no other element or component.
func OneRecord(j *core.Job) core.JobRef {
	switch {
	case j.HetLeader() != 0:
		return core.JobRef{ID: j.HetLeader(), Offset: new(j.Spec.On().HetOffset)}
	case j.ArrayID != 0:
		return core.JobRef{ID: j.ArrayID, Index: &j.ArrayIndex}
	}
	return core.JobRef{ID: j.ID}
}

// ParseStates parses job state names or codes; "all" selects every state.
func ParseStates(texts []string) ([]core.JobState, error) {
	var states []core.JobState
	for _, text := range texts {
		if strings.EqualFold(text, "all") {
			return view.JobStates(), nil
		}
		s, err := core.ParseJobState(text)
		if err != nil {
			return nil, command.UsageErrorf("--states: %w", err)
		}
		states = append(states, s)
	}
	return states, nil
}

// UserName returns the current user's name, or the numeric UID if it has none.
func UserName() string {
	account, err := client.Accounts().UserByID(uint32(os.Getuid()))
	if account.Name == "" && errors.Is(err, client.ErrNoAnswer) {
		account.Name = os.Getenv("USER") // no permission depends on this name
	}
	return cmp.Or(account.Name, strconv.Itoa(os.Getuid()))
}
