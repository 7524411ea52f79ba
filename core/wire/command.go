package wire

import (
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
)

// encoding makes equal values equal bytes: maps are written in key order.
var encoding = proto.MarshalOptions{Deterministic: true}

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
	case core.SubmitJobs:
		m, err := fromSubmitJobs(c)
		return &Command{Kind: &Command_SubmitJobs{m}}, err
	case core.ApplyPlan:
		return &Command{Kind: &Command_ApplyPlan{fromApplyPlan(c)}}, nil
	case core.ReportJobs:
		m, err := fromReportJobs(c)
		return &Command{Kind: &Command_ReportJobs{m}}, err
	case core.ReportUsage:
		return &Command{Kind: &Command_ReportUsage{fromReportUsage(c)}}, nil
	case core.RecordSteps:
		m := &RecordSteps{Steps: FromSteps(c.Steps), HistoryIndex: c.HistoryIndex}
		_, err := ToSteps(m.Steps)
		return &Command{Kind: &Command_RecordSteps{m}}, err
	case core.RegisterNode:
		return &Command{Kind: &Command_RegisterNode{FromRegisterNode(c)}}, nil
	case core.DrainNode:
		return &Command{Kind: &Command_DrainNode{fromDrainNode(c)}}, nil
	case core.MarkNodes:
		return &Command{Kind: &Command_MarkNodes{fromMarkNodes(c)}}, nil
	case core.JudgeNodes:
		return &Command{Kind: &Command_JudgeNodes{fromJudgeNodes(c)}}, nil
	case core.ClaimNodes:
		return &Command{Kind: &Command_ClaimNodes{&ClaimNodes{Check: c.Check, Nodes: c.Nodes}}}, nil
	case core.Forget:
		m, err := fromForget(c)
		return &Command{Kind: &Command_Forget{m}}, err
	case core.RestoreState:
		m := &RestoreState{Upload: c.Upload, Foreign: c.Foreign, By: c.By, NextJob: uint64(c.NextJob), HistoryBytes: c.HistoryBytes}
		return &Command{Kind: &Command_RestoreState{m}}, nil
	case core.AnnounceMember:
		return &Command{Kind: &Command_AnnounceMember{&AnnounceMember{Member: FromMember(c.Member)}}}, nil
	case core.MoveJobs:
		return &Command{Kind: &Command_MoveJobs{FromMoveJobs(c)}}, nil
	case core.ImportUsage:
		return &Command{Kind: &Command_ImportUsage{FromImportUsage(c)}}, nil
	case core.ResetUsage:
		return &Command{Kind: &Command_ResetUsage{&ResetUsage{
			Account: c.Account, User: c.User, Partition: c.Partition, Qos: c.QOS, Seconds: string(c.Seconds),
		}}}, nil
	case core.EditSpec:
		edit, err := FromSpecEdit(&c.SpecEdit)
		return &Command{Kind: &Command_EditSpec{&EditSpec{Edit: edit, Seen: c.Seen, By: c.By}}}, err
	case core.ReplaceSpec:
		spec, err := FromClusterSpec(&c.Spec)
		return &Command{Kind: &Command_ReplaceSpec{&ReplaceSpec{Spec: spec, Seen: c.Seen, By: c.By, Bills: c.Bills}}}, err
	}
	if m, err := fromControlCommand(command); m != nil || err != nil {
		return m, err
	}
	if m, err := fromPluginCommand(command); m != nil || err != nil {
		return m, err
	}
	if m, err := fromAutomationCommand(command); m != nil {
		return m, err
	}
	if m := fromFleetCommand(command); m != nil {
		return m, nil
	}
	if m := fromAccessCommand(command); m != nil {
		return m, nil
	}
	return nil, core.Errorf(core.Internal, "encode command: %T has no message", command)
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
	switch kind := message.GetKind().(type) {
	case *Command_SubmitJobs:
		return toSubmitJobs(kind.SubmitJobs)
	case *Command_ApplyPlan:
		return toApplyPlan(kind.ApplyPlan)
	case *Command_ReportJobs:
		return toReportJobs(kind.ReportJobs)
	case *Command_ReportUsage:
		return toReportUsage(kind.ReportUsage), nil
	case *Command_RecordSteps:
		steps, err := ToSteps(kind.RecordSteps.GetSteps())
		return core.RecordSteps{Steps: steps, HistoryIndex: kind.RecordSteps.GetHistoryIndex()}, err
	case *Command_RegisterNode:
		return ToRegisterNode(kind.RegisterNode), nil
	case *Command_DrainNode:
		return toDrainNode(kind.DrainNode), nil
	case *Command_MarkNodes:
		return toMarkNodes(kind.MarkNodes), nil
	case *Command_JudgeNodes:
		return toJudgeNodes(kind.JudgeNodes), nil
	case *Command_ClaimNodes:
		return core.ClaimNodes{Check: kind.ClaimNodes.GetCheck(), Nodes: kind.ClaimNodes.GetNodes()}, nil
	case *Command_Forget:
		return toForget(kind.Forget)
	case *Command_RestoreState:
		m := kind.RestoreState
		return core.RestoreState{
			Upload: m.GetUpload(), Foreign: m.GetForeign(), By: m.GetBy(), NextJob: core.JobID(m.GetNextJob()),
			HistoryBytes: m.GetHistoryBytes(),
		}, nil
	case *Command_AnnounceMember:
		return core.AnnounceMember{Member: ToMember(kind.AnnounceMember.GetMember())}, nil
	case *Command_MoveJobs:
		return ToMoveJobs(kind.MoveJobs)
	case *Command_ImportUsage:
		return ToImportUsage(kind.ImportUsage), nil
	case *Command_ResetUsage:
		m := kind.ResetUsage
		return core.ResetUsage{
			Account: m.GetAccount(), User: m.GetUser(), Partition: m.GetPartition(), QOS: m.GetQos(), Seconds: core.Budget(m.GetSeconds()),
		}, nil
	case *Command_EditSpec:
		edit, err := ToSpecEdit(kind.EditSpec.GetEdit())
		return core.EditSpec{SpecEdit: edit, Seen: kind.EditSpec.GetSeen(), By: kind.EditSpec.GetBy()}, err
	case *Command_ReplaceSpec:
		spec, err := ToClusterSpec(kind.ReplaceSpec.GetSpec())
		m := kind.ReplaceSpec
		return core.ReplaceSpec{Spec: spec, Seen: m.GetSeen(), By: m.GetBy(), Bills: m.GetBills()}, err
	}
	if command, err := toControlCommand(message); err != nil {
		return nil, err
	} else if command != nil {
		return command, nil
	}
	if command, err := toPluginCommand(message); command != nil || err != nil {
		return command, err
	}
	if command := toFleetCommand(message); command != nil {
		return command, nil
	}
	if command, err := toAutomationCommand(message); command != nil {
		return command, err
	}
	if command, err := toAccessCommand(message); command != nil || err != nil {
		return command, err
	}
	return nil, &UnknownFieldError{Message: message.ProtoReflect().Descriptor().FullName()}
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
