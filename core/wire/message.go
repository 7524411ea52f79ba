package wire

import "github.com/rowelhq/rowel/core"

// maxCodedBytes bounds the arguments that are sent with an error, whose text has them in full.
const maxCodedBytes = 2 << 10

// maxCauseDepth is more than any sentence nests.
const maxCauseDepth = 16

// FromMessage returns a message's protobuf form, or nil for none.
func FromMessage(m core.Message) *CodedMessage {
	if m == (core.Message{}) {
		return nil
	}
	arguments, causes := m.Parts()
	for i := range arguments {
		arguments[i] = ValidText(arguments[i])
	}
	coded := &CodedMessage{Code: string(m.Code()), Arguments: arguments}
	for _, cause := range causes {
		coded.Causes = append(coded.Causes, FromMessage(cause))
	}
	return coded
}

// ToMessage returns the message in m.
func ToMessage(m *CodedMessage) core.Message { return toMessage(m, maxCauseDepth) }

func toMessage(m *CodedMessage, depth int) core.Message {
	if m == nil || depth == 0 {
		return core.Message{}
	}
	var operands []any
	for _, argument := range m.GetArguments() {
		operands = append(operands, argument)
	}
	for _, cause := range m.GetCauses() {
		operands = append(operands, toMessage(cause, depth-1))
	}
	return core.NewMessage(core.Code(m.GetCode()), operands...)
}

// sentence returns a text, or else this release's for the code. The log and snapshots have only the code.
func sentence(text string, coded core.Message) string {
	if text == "" {
		return coded.String()
	}
	return text
}

func afterDecodeAuditEvent(v *core.AuditEvent, _ *AuditEvent) {
	v.Refused = sentence(v.Refused, v.Coded)
}

func afterDecodeAutomationEvent(v *core.AutomationEvent, _ *AutomationEvent) {
	v.Reason = sentence(v.Reason, v.Coded)
}

func afterEncodeAutomationEvent(m *AutomationEvent, _ *core.AutomationEvent) {
	if m.Coded != nil {
		m.Reason = ""
	}
}

// FromRefusal returns the code of an error, as clients get it.
func FromRefusal(err error) *CodedMessage {
	return FromMessage(core.MessageOf(err).Specific().Shortened(maxCodedBytes))
}

// FromOutcome returns the outcome for one job of a command. A nil error means that it was accepted.
func FromOutcome(err error) *CancelOutcome {
	if err == nil {
		return &CancelOutcome{}
	}
	return &CancelOutcome{Error: ValidText(err.Error()), Kind: core.KindOf(err).String(), Coded: FromRefusal(err)}
}

// ToOutcome returns the error in m, or nil.
func ToOutcome(m *CancelOutcome) error {
	message := ToMessage(m.GetCoded())
	text := sentence(m.GetError(), message)
	if text == "" {
		return nil
	}
	kind, _ := core.ParseKind(m.GetKind())
	return core.Relay(kind, text, message)
}
