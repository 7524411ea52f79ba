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
	return &CodedMessage{Code: string(m.Code()), Arguments: arguments, Causes: convertAll(causes, FromMessage)}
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

// toSentence returns a text and its code. The log and snapshots have only the code, and the text is this release's.
func toSentence(text string, coded *CodedMessage) (string, core.Message) {
	m := ToMessage(coded)
	if text == "" {
		text = m.String()
	}
	return text, m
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
	text, message := toSentence(m.GetError(), m.GetCoded())
	if text == "" {
		return nil
	}
	kind, _ := core.ParseKind(m.GetKind())
	return core.Relay(kind, text, message)
}
