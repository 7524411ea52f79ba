package state

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// worded returns the two fields in which a record holds a message. The digest covers the code if there is one, and
// else the text. Below feature.Codes there is none, and the text has the wording of that level's release.
func (e *entry) worded(m core.Message) (string, core.Message) {
	if !e.has(feature.Codes) || m.Code() == core.CodeOther {
		return shorten(m.SentenceAt(e.level), maxMessageBytes), core.Message{}
	}
	m = m.Shortened(maxMessageBytes)
	return m.String(), m
}

// explain sets the reason and the message of a staged record.
func (e *entry) explain(job *core.Job, reason core.Reason, m core.Message) {
	job.Reason = core.Reason(shorten(string(reason), maxReasonBytes))
	job.Message, job.Coded = e.worded(m)
}

func clearReason(job *core.Job) {
	job.Reason, job.Message, job.Coded = core.ReasonNone, "", core.Message{}
}
