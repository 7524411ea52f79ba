package synthetic

import (
	"slices"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Declared returns the part of a request that the leader sends to an automation with these inputs.
func Declared(r abi.AutomationRequest, inputs []string) *abi.AutomationRequest {
	r.Timer = r.Timer || r.Behind
	r.Events = slices.DeleteFunc(slices.Clone(r.Events), func(e abi.Event) bool {
		input := EventInput(e.Kind)
		return input != "" && !slices.Contains(inputs, input)
	})
	if !r.Timer || !slices.Contains(inputs, abi.InputNodes) {
		r.Nodes = nil
	}
	if !r.Timer || !slices.Contains(inputs, abi.InputMeasured) {
		r.Running = nil
	}
	if !slices.Contains(inputs, abi.InputAllowances) {
		r.Allowances = nil
	}
	return &r
}

// EventInput returns the input that selects a kind of event, or "" if none is required.
func EventInput(kind string) string {
	switch kind {
	case abi.EventSubmitted, abi.EventStarted:
		return abi.InputJobStarts
	case abi.EventEnded, abi.EventRequeued:
		return abi.InputJobEnds
	case abi.EventNodeUp, abi.EventNodeDown, abi.EventDrained, abi.EventResumed, abi.EventPower, abi.EventWanted:
		return abi.InputNodeEvents
	case abi.EventUnhealthy, abi.EventHealthy:
		return abi.InputHealth
	}
	return ""
}
