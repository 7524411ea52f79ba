package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// fromAutomationCommand returns the message of a command of automations or about node power, or nil.
func fromAutomationCommand(command core.Command) (*Command, error) {
	switch c := command.(type) {
	case core.ApplyActions:
		drafts, err := fromDrafts(c.Actions)
		return &Command{Drafts: drafts, Kind: &Command_ApplyActions{&ApplyActions{
			Slot: c.Slot, Activation: c.Activation, From: c.From, To: c.To, State: fromStateChanges(c.State),
			Actions: convertByPointer(c.Actions, fromAction),
		}}}, err
	case core.FinishCalls:
		return &Command{Kind: &Command_FinishCalls{&FinishCalls{Outcomes: convertByPointer(c.Outcomes, FromCommandOutcome)}}}, nil
	case core.ControlRuns:
		return &Command{Kind: &Command_ControlRuns{&ControlRuns{Verb: c.Verb, Ids: c.IDs, By: c.By}}}, nil
	case core.RebootNodes:
		return &Command{Kind: &Command_RebootNodes{&RebootNodes{Names: c.Names, Reboot: fromReboot(&c.Reboot), Cancel: c.Cancel}}}, nil
	case core.WantNodes:
		jobs := convertAll(c.Jobs, func(id core.JobID) uint64 { return uint64(id) })
		return &Command{Kind: &Command_WantNodes{&WantNodes{Names: c.Names, Jobs: jobs}}}, nil
	case core.PowerNodes:
		return &Command{Kind: &Command_PowerNodes{&PowerNodes{
			Names: c.Names, Request: string(c.Request), Reason: c.Reason, By: c.By, Addresses: c.Addresses, Hostnames: c.Hostnames,
		}}}, nil
	}
	return nil, nil
}

// toAutomationCommand is the inverse of fromAutomationCommand.
func toAutomationCommand(message *Command) (core.Command, error) {
	switch kind := message.GetKind().(type) {
	case *Command_ApplyActions:
		m := kind.ApplyActions
		actions := convertAll(m.GetActions(), toAction)
		err := setDrafts(actions, message.GetDrafts())
		return core.ApplyActions{
			Slot: m.GetSlot(), Activation: m.GetActivation(), From: m.GetFrom(), To: m.GetTo(),
			State: toStateChanges(m.GetState()), Actions: actions,
		}, err
	case *Command_FinishCalls:
		return core.FinishCalls{Outcomes: convertAll(kind.FinishCalls.GetOutcomes(), ToCommandOutcome)}, nil
	case *Command_ControlRuns:
		m := kind.ControlRuns
		return core.ControlRuns{Verb: m.GetVerb(), IDs: m.GetIds(), By: m.GetBy()}, nil
	case *Command_RebootNodes:
		m := kind.RebootNodes
		return core.RebootNodes{Names: m.GetNames(), Reboot: toReboot(m.GetReboot()), Cancel: m.GetCancel()}, nil
	case *Command_WantNodes:
		jobs := convertAll(kind.WantNodes.GetJobs(), func(id uint64) core.JobID { return core.JobID(id) })
		return core.WantNodes{Names: kind.WantNodes.GetNames(), Jobs: jobs}, nil
	case *Command_PowerNodes:
		m := kind.PowerNodes
		return core.PowerNodes{
			Names: m.GetNames(), Request: core.PowerRequest(m.GetRequest()), Reason: m.GetReason(), By: m.GetBy(),
			Addresses: m.GetAddresses(), Hostnames: m.GetHostnames(),
		}, nil
	}
	return nil, nil
}

func fromDrafts(actions []core.Action) (drafts []*ActionDraft, _ error) {
	for i := range actions {
		a, draft := &actions[i], &ActionDraft{Action: uint32(i)}
		if a.Submit != nil {
			draft.Submit = FromSubmission(a.Submit)
		}
		if a.Update != nil {
			m, err := fromCommand(*a.Update)
			if err != nil {
				return nil, err
			}
			draft.Update = m.GetUpdateJobs()
		}
		if a.Submit != nil || a.Update != nil {
			drafts = append(drafts, draft)
		}
	}
	return drafts, nil
}

func setDrafts(actions []core.Action, drafts []*ActionDraft) error {
	for _, draft := range drafts {
		if uint64(draft.GetAction()) >= uint64(len(actions)) {
			return core.Errorf(core.Invalid, "a draft names action %d of %d", draft.GetAction(), len(actions))
		}
		a := &actions[draft.GetAction()]
		if draft.GetSubmit() != nil {
			job, err := ToSubmission(draft.GetSubmit())
			if err != nil {
				return err
			}
			a.Submit = &job
		}
		if draft.GetUpdate() != nil {
			update, err := toCommand(&Command{Kind: &Command_UpdateJobs{draft.GetUpdate()}})
			if err != nil {
				return err
			}
			a.Update = new(update.(core.UpdateJobs))
		}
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
	return &Power{
		State: string(p.State), Since: FromTime(p.Since), Wanted: p.Wanted, Reboot: fromReboot(&p.Reboot),
		Request: string(p.Request), Call: p.Call, Job: uint64(p.Job), Address: p.Address, Hostname: p.Hostname,
	}
}

func toPower(m *Power) (core.Power, error) {
	since, err := ToTime(m.GetSince())
	return core.Power{
		State: core.PowerState(m.GetState()), Since: since, Wanted: m.GetWanted(), Reboot: toReboot(m.GetReboot()),
		Request: core.PowerRequest(m.GetRequest()), Call: m.GetCall(), Job: core.JobID(m.GetJob()),
		Address: m.GetAddress(), Hostname: m.GetHostname(),
	}, err
}

func fromHeldEnd(h core.HeldEnd) *HeldEnd {
	if h == (core.HeldEnd{}) {
		return nil
	}
	return &HeldEnd{Since: FromTime(h.Since), ExitedAt: FromTime(h.ExitedAt), RanNanoseconds: int64(h.Ran)}
}

func toHeldEnd(m *HeldEnd) (h core.HeldEnd, err error) {
	h.Ran = time.Duration(m.GetRanNanoseconds())
	if h.Since, err = ToTime(m.GetSince()); err != nil {
		return h, err
	}
	h.ExitedAt, err = ToTime(m.GetExitedAt())
	return h, err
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
		Holder: v.Holder, Seconds: string(v.Seconds),
	}
}

func toAutomationEvent(m *AutomationEvent) core.AutomationEvent {
	reason, coded := toSentence(m.GetReason(), m.GetCoded())
	return core.AutomationEvent{
		Kind: m.GetKind(), Job: core.JobID(m.GetJob()), Attempt: m.GetAttempt(), Node: m.GetNode(),
		Check: m.GetCheck(), Reason: reason, Coded: coded, Slot: m.GetSlot(), Tag: m.GetTag(), Nodes: m.GetNodes(),
		ExitCode: m.GetExitCode(), Output: m.GetOutput(), Split: m.GetSplit(), RunSeconds: m.GetRunSeconds(),
		Holder: m.GetHolder(), Seconds: core.Budget(m.GetSeconds()),
	}
}

func fromAction(v *core.Action) *Action {
	return &Action{
		Kind: v.Kind, Reason: v.Reason, Tag: v.Tag, Job: uint64(v.Job), Attempt: v.Attempt, Key: v.Key,
		Value: v.Value, Ahead: v.Ahead, KeepSeconds: v.KeepSeconds, Nodes: v.Nodes, Power: string(v.Power),
		Command: v.Command, Stdin: v.Stdin, OnNode: v.OnNode, Retry: v.Retry, Account: v.Account,
		Resource: v.Resource, Seconds: v.Seconds, Remove: v.Remove, Signal: v.Signal, Scope: v.Scope,
		Undrain: v.Undrain, Split: v.Split, Refusal: FromMessage(v.Refusal), Holder: v.Holder,
	}
}

func toAction(m *Action) core.Action {
	return core.Action{
		Kind: m.GetKind(), Reason: m.GetReason(), Tag: m.GetTag(), Job: core.JobID(m.GetJob()),
		Attempt: m.GetAttempt(), Key: m.GetKey(), Value: m.GetValue(), Ahead: m.GetAhead(),
		KeepSeconds: m.GetKeepSeconds(), Nodes: m.GetNodes(), Power: core.PowerState(m.GetPower()),
		Command: m.GetCommand(), Stdin: m.GetStdin(), OnNode: m.GetOnNode(), Retry: m.GetRetry(),
		Account: m.GetAccount(), Resource: m.GetResource(), Seconds: m.GetSeconds(), Remove: m.GetRemove(),
		Signal: m.GetSignal(), Scope: m.GetScope(), Undrain: m.GetUndrain(), Split: m.GetSplit(), Refusal: ToMessage(m.GetRefusal()),
		Holder: m.GetHolder(),
	}
}

// FromCommandCall returns the message of v.
func FromCommandCall(v *core.CommandCall) *CommandCall {
	return &CommandCall{
		Id: v.ID, Slot: v.Slot, Command: v.Command, Tag: v.Tag, Stdin: v.Stdin, Retry: v.Retry, Nodes: v.Nodes,
		OnNode: v.OnNode, Agent: v.Agent, Job: uint64(v.Job), At: FromTime(v.At), Power: string(v.Power), Split: v.Split,
		Attempt: v.Attempt, Signal: v.Signal, WaitNanoseconds: int64(v.Wait), Ended: string(v.Ended), Error: v.Error,
	}
}

// ToCommandCall returns the value in m.
func ToCommandCall(m *CommandCall) core.CommandCall {
	at, _ := ToTime(m.GetAt()) // an invalid time counts as none
	return core.CommandCall{
		ID: m.GetId(), Slot: m.GetSlot(), Command: m.GetCommand(), Tag: m.GetTag(), Stdin: m.GetStdin(),
		Retry: m.GetRetry(), Nodes: m.GetNodes(), OnNode: m.GetOnNode(), Agent: m.GetAgent(),
		Job: core.JobID(m.GetJob()), At: at, Power: core.PowerState(m.GetPower()), Split: m.GetSplit(), Attempt: m.GetAttempt(),
		Signal: m.GetSignal(), Wait: time.Duration(m.GetWaitNanoseconds()), Ended: core.RunState(m.GetEnded()), Error: m.GetError(),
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
		Account: v.Account, Resource: v.Resource, Slot: v.Slot, Left: v.Left, Holder: v.Holder,
	}
}

// ToAllowance returns the value in m.
func ToAllowance(m *Allowance) core.Allowance {
	return core.Allowance{
		Account: m.GetAccount(), Resource: m.GetResource(), Slot: m.GetSlot(), Left: m.GetLeft(), Holder: m.GetHolder(),
	}
}
