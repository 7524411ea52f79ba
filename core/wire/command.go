package wire

import (
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
)

// encoding makes equal values equal bytes: maps are written in key order.
var encoding = proto.MarshalOptions{Deterministic: true}

var errNoReceiptKey = core.Errorf(core.Invalid, "a command asks for a receipt without a key")

// EncodeCommand returns the bytes of a command for the log. It refuses, as Invalid,
// whatever DecodeCommand would not take back, so that nothing a proposer does can stop
// the replicas: text that is not UTF-8, a fraction of a second, a state without a name.
func EncodeCommand(command core.Command) ([]byte, error) {
	return EncodeCommandFor(command, FeatureLevel)
}

func encode(command core.Command, message *Command) ([]byte, error) {
	data, err := encoding.Marshal(message)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "encode %T: %w", command, err)
	}
	return data, nil
}

func fromCommand(command core.Command) (*Command, error) {
	switch c := command.(type) {
	case core.Keyed:
		m, err := fromCommand(c.Command)
		if err == nil && c.Key == "" {
			err = errNoReceiptKey
		}
		if err == nil {
			m.Receipt = &ReceiptRequest{Key: c.Key, Sealed: c.Sealed}
		}
		return m, err
	case core.Audited:
		m, err := fromCommand(c.Command)
		if err == nil {
			m.Event = FromAuditEvent(&c.Event)
		}
		return m, err
	}
	kind, err := fromCommandKind(command)
	if err != nil {
		return nil, err
	}
	if kind == nil {
		return nil, core.Errorf(core.Internal, "encode command: %T has no message", command)
	}
	m := &Command{Kind: kind}
	if c, ok := command.(core.ApplyActions); ok {
		m.Drafts, err = fromDrafts(c.Actions)
	}
	return m, err
}

// DecodeCommand returns the command in data. A command, or a field of one, that this
// version does not know gives an *UnknownFieldError; anything malformed gives an
// Invalid error. A state machine that meets either must stop: to skip what the others
// apply would make replicas differ.
func DecodeCommand(data []byte) (core.Command, error) {
	var message Command
	if err := UnmarshalKnown(data, &message); err != nil {
		if _, unknown := errors.AsType[*UnknownFieldError](err); !unknown {
			err = core.Errorf(core.Invalid, "decode command: %w", err)
		}
		return nil, err
	}
	command, err := toCommand(&message)
	if err != nil {
		return command, err
	}
	if message.GetEvent() != nil {
		event, err := ToAuditEvent(message.GetEvent())
		if err != nil {
			return nil, err
		}
		command = core.Audited{Command: command, Event: event}
	}
	if receipt := message.GetReceipt(); receipt != nil {
		if receipt.GetKey() == "" {
			return nil, errNoReceiptKey
		}
		command = core.Keyed{Command: command, Key: receipt.GetKey(), Sealed: receipt.GetSealed()}
	}
	return command, nil
}

func toCommand(message *Command) (core.Command, error) {
	command, err := toCommandKind(message.GetKind())
	if command == nil && err == nil {
		return nil, &UnknownFieldError{Message: message.ProtoReflect().Descriptor().FullName()}
	}
	if c, ok := command.(core.ApplyActions); ok {
		err = setDrafts(c.Actions, message.GetDrafts())
	}
	return command, err
}

// CommandName returns what kind of command is in data, as log.proto calls it:
// "submit_jobs". Errors: see DecodeCommand.
func CommandName(data []byte) (string, error) {
	var message Command
	if err := proto.Unmarshal(data, &message); err != nil {
		return "", core.Errorf(core.Invalid, "decode command: %w", err)
	}
	m := message.ProtoReflect()
	kind := m.WhichOneof(m.Descriptor().Oneofs().ByName("kind"))
	if kind == nil {
		return "", &UnknownFieldError{Message: m.Descriptor().FullName()}
	}
	return string(kind.Name()), nil
}
