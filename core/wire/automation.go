package wire

import "github.com/rowelhq/rowel/core"

// fromAutomationCommand returns the message of a command of automations or about node power, or nil.
func fromAutomationCommand(command core.Command) *Command {
	switch c := command.(type) {
	case core.ApplyActions:
		return &Command{Kind: &Command_ApplyActions{&ApplyActions{
			Slot: c.Slot, Activation: c.Activation, From: c.From, To: c.To, State: fromStateChanges(c.State),
			Actions: convertByPointer(c.Actions, fromAction),
		}}}
	case core.FinishCalls:
		return &Command{Kind: &Command_FinishCalls{&FinishCalls{Outcomes: convertByPointer(c.Outcomes, FromCommandOutcome)}}}
	case core.RebootNodes:
		return &Command{Kind: &Command_RebootNodes{&RebootNodes{Names: c.Names, Reboot: fromReboot(&c.Reboot), Cancel: c.Cancel}}}
	case core.WantNodes:
		return &Command{Kind: &Command_WantNodes{&WantNodes{Names: c.Names}}}
	}
	return nil
}

// toAutomationCommand is the inverse of fromAutomationCommand.
func toAutomationCommand(message *Command) core.Command {
	switch kind := message.GetKind().(type) {
	case *Command_ApplyActions:
		m := kind.ApplyActions
		return core.ApplyActions{
			Slot: m.GetSlot(), Activation: m.GetActivation(), From: m.GetFrom(), To: m.GetTo(),
			State: toStateChanges(m.GetState()), Actions: convertAll(m.GetActions(), toAction),
		}
	case *Command_FinishCalls:
		return core.FinishCalls{Outcomes: convertAll(kind.FinishCalls.GetOutcomes(), ToCommandOutcome)}
	case *Command_RebootNodes:
		m := kind.RebootNodes
		return core.RebootNodes{Names: m.GetNames(), Reboot: toReboot(m.GetReboot()), Cancel: m.GetCancel()}
	case *Command_WantNodes:
		return core.WantNodes{Names: kind.WantNodes.GetNames()}
	}
	return nil
}

// FromEventBatch returns the message of b.
func FromEventBatch(b *core.EventBatch) *EventBatch {
	return &EventBatch{First: b.First, Index: b.Index, At: FromTime(b.At), Events: convertByPointer(b.Events, fromAutomationEvent)}
}

// ToEventBatch returns the batch in m, or an Invalid error.
func ToEventBatch(m *EventBatch) (core.EventBatch, error) {
	at, err := ToTime(m.GetAt())
	return core.EventBatch{First: m.GetFirst(), Index: m.GetIndex(), At: at, Events: convertAll(m.GetEvents(), toAutomationEvent)}, err
}

func fromPower(p *core.Power) *Power {
	if *p == (core.Power{}) {
		return nil
	}
	return &Power{State: string(p.State), Since: FromTime(p.Since), Wanted: p.Wanted, Reboot: fromReboot(&p.Reboot)}
}

func toPower(m *Power) (core.Power, error) {
	since, err := ToTime(m.GetSince())
	return core.Power{State: core.PowerState(m.GetState()), Since: since, Wanted: m.GetWanted(), Reboot: toReboot(m.GetReboot())}, err
}

func fromRecovery(r core.Recovery) *Recovery {
	if r == (core.Recovery{}) {
		return nil
	}
	return &Recovery{Nodes: r.Nodes, Until: FromTime(r.Until), Priority: r.Priority}
}

func toRecovery(m *Recovery) (core.Recovery, error) {
	until, err := ToTime(m.GetUntil())
	return core.Recovery{Nodes: m.GetNodes(), Until: until, Priority: m.GetPriority()}, err
}

func fromReboot(v *core.Reboot) *Reboot {
	return &Reboot{
		By: v.By, Reason: v.Reason, Asap: v.ASAP, Next: v.Next,
	}
}

func toReboot(m *Reboot) core.Reboot {
	return core.Reboot{
		By: m.GetBy(), Reason: m.GetReason(), ASAP: m.GetAsap(), Next: m.GetNext(),
	}
}

func fromAutomationEvent(v *core.AutomationEvent) *AutomationEvent {
	reason := v.Reason
	if v.Coded != (core.Message{}) {
		reason = ""
	}
	return &AutomationEvent{
		Kind: v.Kind, Job: uint64(v.Job), Attempt: v.Attempt, Node: v.Node, Check: v.Check, Reason: reason, Coded: FromMessage(v.Coded),
		Slot: v.Slot, Tag: v.Tag, Nodes: v.Nodes, ExitCode: v.ExitCode, Output: v.Output, Split: v.Split, RunSeconds: v.RunSeconds,
	}
}

func toAutomationEvent(m *AutomationEvent) core.AutomationEvent {
	reason, coded := toSentence(m.GetReason(), m.GetCoded())
	return core.AutomationEvent{
		Kind: m.GetKind(), Job: core.JobID(m.GetJob()), Attempt: m.GetAttempt(), Node: m.GetNode(),
		Check: m.GetCheck(), Reason: reason, Coded: coded, Slot: m.GetSlot(), Tag: m.GetTag(), Nodes: m.GetNodes(),
		ExitCode: m.GetExitCode(), Output: m.GetOutput(), Split: m.GetSplit(), RunSeconds: m.GetRunSeconds(),
	}
}

func fromAction(v *core.Action) *Action {
	return &Action{
		Kind: v.Kind, Reason: v.Reason, Tag: v.Tag, Job: uint64(v.Job), Attempt: v.Attempt, Key: v.Key,
		Value: v.Value, Ahead: v.Ahead, KeepSeconds: v.KeepSeconds, Nodes: v.Nodes, Power: string(v.Power),
		Command: v.Command, Stdin: v.Stdin, OnNode: v.OnNode, Retry: v.Retry, Account: v.Account,
		Resource: v.Resource, Seconds: v.Seconds, Remove: v.Remove,
	}
}

func toAction(m *Action) core.Action {
	return core.Action{
		Kind: m.GetKind(), Reason: m.GetReason(), Tag: m.GetTag(), Job: core.JobID(m.GetJob()),
		Attempt: m.GetAttempt(), Key: m.GetKey(), Value: m.GetValue(), Ahead: m.GetAhead(),
		KeepSeconds: m.GetKeepSeconds(), Nodes: m.GetNodes(), Power: core.PowerState(m.GetPower()),
		Command: m.GetCommand(), Stdin: m.GetStdin(), OnNode: m.GetOnNode(), Retry: m.GetRetry(),
		Account: m.GetAccount(), Resource: m.GetResource(), Seconds: m.GetSeconds(), Remove: m.GetRemove(),
	}
}

// FromCommandCall returns the message of v.
func FromCommandCall(v *core.CommandCall) *CommandCall {
	return &CommandCall{
		Id: v.ID, Slot: v.Slot, Command: v.Command, Tag: v.Tag, Stdin: v.Stdin, Retry: v.Retry, Nodes: v.Nodes,
		OnNode: v.OnNode, Agent: v.Agent, Job: uint64(v.Job),
	}
}

// ToCommandCall returns the value in m.
func ToCommandCall(m *CommandCall) core.CommandCall {
	return core.CommandCall{
		ID: m.GetId(), Slot: m.GetSlot(), Command: m.GetCommand(), Tag: m.GetTag(), Stdin: m.GetStdin(),
		Retry: m.GetRetry(), Nodes: m.GetNodes(), OnNode: m.GetOnNode(), Agent: m.GetAgent(),
		Job: core.JobID(m.GetJob()),
	}
}

// FromCommandOutcome returns the message of v.
func FromCommandOutcome(v *core.CommandOutcome) *CommandOutcome {
	return &CommandOutcome{
		Id: v.ID, ExitCode: v.ExitCode, Error: v.Error, Output: v.Output,
	}
}

// ToCommandOutcome returns the value in m.
func ToCommandOutcome(m *CommandOutcome) core.CommandOutcome {
	return core.CommandOutcome{
		ID: m.GetId(), ExitCode: m.GetExitCode(), Error: m.GetError(), Output: m.GetOutput(),
	}
}

// FromAllowance returns the message of v.
func FromAllowance(v *core.Allowance) *Allowance {
	return &Allowance{
		Account: v.Account, Resource: v.Resource, Slot: v.Slot, Left: v.Left,
	}
}

// ToAllowance returns the value in m.
func ToAllowance(m *Allowance) core.Allowance {
	return core.Allowance{
		Account: m.GetAccount(), Resource: m.GetResource(), Slot: m.GetSlot(), Left: m.GetLeft(),
	}
}
