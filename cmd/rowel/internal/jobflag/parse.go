package jobflag

import (
	"os"
	"os/user"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// ParseRef parses one job reference, such as 7 or 7_3.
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

// ParseIDs parses job IDs and rejects array elements.
func ParseIDs(texts []string) ([]core.JobID, error) {
	var ids []core.JobID
	for _, text := range texts {
		ref, err := ParseRef(text)
		if err != nil {
			return nil, err
		}
		if ref.Index != nil {
			return nil, command.UsageErrorf("%q is an element of an array: give the array, %d", text, ref.ID)
		}
		ids = append(ids, ref.ID)
	}
	return ids, nil
}

// ParseStates parses job state names or codes; "all" selects every state.
func ParseStates(texts []string) ([]core.JobState, error) {
	var states []core.JobState
	for _, text := range texts {
		if strings.EqualFold(text, "all") {
			states = states[:0]
			for s := core.JobPending; s.Known(); s++ {
				states = append(states, s)
			}
			return states, nil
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
	if u, err := user.Current(); err == nil && u.Username != "" {
		return u.Username
	}
	return strconv.Itoa(os.Getuid())
}
