package view

import "github.com/rowelhq/rowel/core"

// Coded is a refusal or a job's message for programs.
type Coded struct {
	Code      core.Code `json:"code"`      // such as "partition_not_found"; "other" for free text
	Arguments []string  `json:"arguments"` // the names and values in the sentence
}

// CodedOf returns the code of a message, or nil if there is no message. Messages that early releases stored have only the text.
func CodedOf(m core.Message, text string) *Coded {
	if m == (core.Message{}) {
		m = core.Text(text)
	}
	if m == (core.Message{}) {
		return nil
	}
	m = m.Specific()
	arguments, _ := m.Parts()
	return &Coded{Code: m.Code(), Arguments: append([]string{}, arguments...)}
}
