package spool

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Attempt names one start of a job. Its text is also a file name in the spool.
type Attempt struct {
	Job    core.JobID
	Number uint32
}

// String returns such as "12.1".
func (a Attempt) String() string {
	return strconv.FormatUint(uint64(a.Job), 10) + "." + strconv.FormatUint(uint64(a.Number), 10)
}

// Message returns the attempt as it goes over the wire.
func (a Attempt) Message() *wire.RunningJob {
	return &wire.RunningJob{Job: uint64(a.Job), Attempt: a.Number}
}

// ToAttempt reads what Message wrote.
func ToAttempt(m *wire.RunningJob) Attempt {
	return Attempt{Job: core.JobID(m.GetJob()), Number: m.GetAttempt()}
}

// Reported returns the attempt that a report is about.
func Reported(r core.JobReport) Attempt { return Attempt{Job: r.Job, Number: r.Attempt} }

// ParseAttempt reads what String writes and nothing else, so that no two names in the
// spool mean the same attempt.
func ParseAttempt(text string) (Attempt, error) {
	id, attempt, _ := strings.Cut(text, ".")
	number, err := strconv.ParseUint(id, 10, 64)
	if err != nil {
		return Attempt{}, fmt.Errorf("job number in %q: %w", text, err)
	}
	run, err := strconv.ParseUint(attempt, 10, 32)
	if err != nil {
		return Attempt{}, fmt.Errorf("attempt in %q: %w", text, err)
	}
	parsed := Attempt{Job: core.JobID(number), Number: uint32(run)}
	if number == 0 || parsed.String() != text {
		return Attempt{}, fmt.Errorf("invalid job attempt %q", text)
	}
	return parsed, nil
}
