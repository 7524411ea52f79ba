package db

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// Bounds on text that comes with commands and stays in records.
const (
	MaxMessageBytes = 1 << 10
	MaxReasonBytes  = 64
)

// Shorten returns the longest beginning of valid UTF-8 text that fits in limit bytes and
// cuts no character.
func Shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit]
}

// StoredMessage returns the two fields in which a record holds a message. The digest covers the code if there is one, and
// else the text. Below feature.Codes there is none, and the text has the wording of that level's release.
func (tx *Tx) StoredMessage(m core.Message) (string, core.Message) {
	if !tx.Has(feature.Codes) || m.Code() == core.CodeOther {
		return Shorten(m.SentenceAt(tx.Level), MaxMessageBytes), core.Message{}
	}
	m = m.Shortened(MaxMessageBytes)
	return m.String(), m
}

// Explain sets the reason and the message of a staged record.
func (tx *Tx) Explain(job *core.Job, reason core.Reason, m core.Message) {
	job.Reason = core.Reason(Shorten(string(reason), MaxReasonBytes))
	job.Message, job.Coded = tx.StoredMessage(m)
}

// ClearReason removes the reason and the message of a staged record.
func ClearReason(job *core.Job) {
	job.Reason, job.Message, job.Coded = core.ReasonNone, "", core.Message{}
}

// SetOmitted sets or clears one of a spec's omitted options.
func SetOmitted(spec *core.JobSpec, option core.Omitted, on bool) {
	if origin := spec.From(); spec.Omits(option) != on {
		if origin.Omitted, spec.Origin = origin.Omitted^option, nil; origin != (core.Origin{}) {
			spec.Origin = &origin
		}
	}
}

// Earlier returns the earlier time.
func Earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// Later returns the later time.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// HasProcesses reports whether a job is running or suspended.
func HasProcesses(job *core.Job) bool {
	return job.State == core.JobRunning || job.State == core.JobSuspended
}

// PlaceOf counts a job's nodes from 0, where its script runs; -1: it has no such node.
func PlaceOf(job *core.Job, node string) int {
	return slices.IndexFunc(job.Placements, func(p core.Placement) bool { return p.Node == node })
}

// HexSHA256 returns a checksum as records store it.
func HexSHA256(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }
