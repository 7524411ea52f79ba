package core

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Code identifies a refusal or a job message. Programs compare codes, which never change their meaning. The sentence
// of a code is for people, and any release may reword it. sentences.txt lists both.
type Code string

// The codes on which Rowel's own clients act.
const (
	CodeOther       Code = "other" // free text, such as a plugin's or an operating system's
	CodeJobFinished Code = "job_finished"
	CodeRateLimit   Code = "rate_limit"
	CodeQueueFull   Code = "queue_full" // the submission was not accepted
)

// Message is a code with its arguments, and with the messages that caused it. The zero value is no message.
type Message struct {
	packed string // the code, the arguments and the causes; each has its length and a bit for "cause" before it
}

// NewMessage returns a message. Operands that are messages or errors become its causes, and the others its arguments.
func NewMessage(code Code, operands ...any) Message {
	packed := pack(make([]byte, 0, 128), string(code), 0)
	for _, operand := range operands {
		switch operand := operand.(type) {
		case Message:
			packed = pack(packed, operand.packed, 1)
		case error:
			packed = pack(packed, MessageOf(operand).packed, 1)
		case string:
			packed = pack(packed, operand, 0)
		default:
			packed = pack(packed, fmt.Sprint(operand), 0)
		}
	}
	return Message{string(packed)}
}

// Text returns free text as a message.
func Text(text string) Message {
	if text == "" {
		return Message{}
	}
	return NewMessage(CodeOther, text)
}

func pack(to []byte, part string, cause uint64) []byte {
	return append(binary.AppendUvarint(to, uint64(len(part))<<1|cause), part...)
}

func unpack(packed string) (part string, cause bool, rest string) {
	head, n := binary.Uvarint([]byte(packed[:min(len(packed), binary.MaxVarintLen64)]))
	end := n + int(head>>1)
	return packed[n:end], head&1 != 0, packed[end:]
}

// Equal is ==, for go-cmp.
func (m Message) Equal(other Message) bool { return m == other }

// Code returns the message's code.
func (m Message) Code() Code {
	code, _, _ := unpack(m.packed)
	return Code(code)
}

// Parts returns the message's arguments and causes.
func (m Message) Parts() (arguments []string, causes []Message) {
	_, _, rest := unpack(m.packed)
	for rest != "" {
		part, cause, next := unpack(rest)
		if cause {
			causes = append(causes, Message{part})
		} else {
			arguments = append(arguments, part)
		}
		rest = next
	}
	return arguments, causes
}

// Specific returns the message that a program should act on. It skips those that only say where their cause lies,
// whose codes begin with "in_".
func (m Message) Specific() Message {
	if _, causes := m.Parts(); strings.HasPrefix(string(m.Code()), "in_") && len(causes) > 0 {
		return causes[0].Specific()
	}
	return m
}

// minArgumentBytes is how much of each argument Shortened keeps in any case.
const minArgumentBytes = 128

// Shortened returns a message whose arguments are valid UTF-8 and have about limit bytes together.
func (m Message) Shortened(limit int) Message {
	if m == (Message{}) {
		return m
	}
	arguments, causes := m.Parts()
	var operands []any
	for _, argument := range arguments {
		argument = strings.ToValidUTF8(argument[:min(len(argument), max(limit, minArgumentBytes))], string(utf8.RuneError))
		operands, limit = append(operands, argument), limit-len(argument)
	}
	for i := 0; i < len(causes) && (i == 0 || limit > 0); i++ {
		cause := causes[i].Shortened(limit)
		operands, limit = append(operands, cause), limit-len(cause.packed)
	}
	return NewMessage(m.Code(), operands...)
}
