package plugin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// React calls an automation. fault is the guest's failure or its open circuit breaker; the call then has no effect.
// An error means that the guest was not called: ctx was done, or the plugin is closed or of another kind.
func (p *Plugin) React(
	ctx context.Context, request *abi.AutomationRequest,
) (answer abi.AutomationAnswer, fault, err error) {
	check := func() error { return checkActions(answer.Actions) }
	fault, err = p.callJSON(ctx, abi.KindAutomation, counted, request, &answer, check)
	if fault != nil || err != nil {
		return abi.AutomationAnswer{}, fault, err
	}
	return answer, nil, nil
}

// ProbeAutomation is React without a response, and a failure is not counted. It calls the guest also while the circuit
// breaker is open.
func (p *Plugin) ProbeAutomation(ctx context.Context, request *abi.AutomationRequest) error {
	var answer abi.AutomationAnswer
	check := func() error { return checkActions(answer.Actions) }
	fault, err := p.callJSON(ctx, abi.KindAutomation, probing, request, &answer, check)
	return errors.Join(fault, err)
}

// checkActions checks the form of the actions, and makes their reasons printable. Apply checks the rest.
func checkActions(actions []abi.Action) error {
	if err := plancheck.Actions(actions); err != nil {
		return err
	}
	for i := range actions {
		actions[i].Reason = printable(actions[i].Reason)
	}
	return nil
}

// validateAutomationGrant is validateGrant for an automation.
func validateAutomationGrant(grant string) error {
	prefix, name, _ := strings.Cut(grant, ":")
	switch prefix + ":" {
	case abi.GrantActionPrefix:
		if !slices.Contains(abi.GrantedActions(), name) && grant != abi.GrantHoldStart {
			return fmt.Errorf("which names none of the actions %s", strings.Join(abi.GrantedActions(), ", "))
		}
	case abi.GrantCommandPrefix, abi.GrantNodeCommandPrefix:
		if core.ValidateNodeName(name) != nil {
			return errors.New("which is not the name of a command block")
		}
	default:
		return errors.New("which is none of action:KIND, command:NAME and node-command:NAME")
	}
	return nil
}

// minorOfPowerOrders is the ABI version from which an automation sees a node's power_request.
const minorOfPowerOrders = 5

// KnowsPowerOrders reports whether the module's ABI version has operators' requests to power nodes up and down.
func (p *Plugin) KnowsPowerOrders() bool { return p.minor >= minorOfPowerOrders }
