package plugin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// React calls an automation. fault is the guest's failure or its open circuit breaker; the call then has no effect.
// An error means that the guest was not called: ctx was done, or the plugin is closed or of another kind.
func (p *Plugin) React(ctx context.Context, request *abi.AutomationRequest) (answer abi.AutomationAnswer, fault, err error) {
	fault, err = p.consult(ctx, abi.KindAutomation, request, &answer, func() error { return checkActions(answer.Actions) })
	if fault != nil || err != nil {
		return abi.AutomationAnswer{}, fault, err
	}
	return answer, nil, nil
}

// checkActions checks the form of the actions, and makes their reasons printable. Apply checks the rest.
func checkActions(actions []abi.Action) error {
	if len(actions) > abi.MaxActions {
		return fmt.Errorf("too many actions: %d, the limit is %d", len(actions), abi.MaxActions)
	}
	for i := range actions {
		a := &actions[i]
		if err := checkAction(a); err != nil {
			return fmt.Errorf("action %d (%s): %w", i+1, shorten(a.Kind), err)
		}
		a.Reason = printable(a.Reason)
	}
	return nil
}

func checkAction(a *abi.Action) error {
	onJob := []string{abi.ActionCancel, abi.ActionRequeue, abi.ActionHold, abi.ActionRelease, abi.ActionNotify, abi.ActionAnnotate}
	onNodes := []string{abi.ActionDrain, abi.ActionResume, abi.ActionPower, abi.ActionReboot}
	switch {
	case a.Kind != abi.ActionRun && !slices.Contains(abi.GrantedActions(), a.Kind):
		return fmt.Errorf("unknown kind: use run or one of %s", strings.Join(abi.GrantedActions(), ", "))
	case a.Reason == "" && a.Kind != abi.ActionRun && a.Kind != abi.ActionAllow:
		return errors.New("a reason is required")
	case len(a.Reason) > abi.MaxSentence || len(a.Tag) > abi.MaxTagBytes:
		return fmt.Errorf("a reason has at most %d bytes, and a tag %d", abi.MaxSentence, abi.MaxTagBytes)
	case slices.Contains(onJob, a.Kind) && a.Job == 0:
		return errors.New("it names no job")
	case (a.OnNode || slices.Contains(onNodes, a.Kind)) && len(a.Nodes) == 0:
		return errors.New("it names no nodes")
	case a.Kind == abi.ActionRun && a.Command == "":
		return errors.New("it names no command")
	case a.Command != "" && a.Kind != abi.ActionRun && a.Kind != abi.ActionPower:
		return errors.New("only run and power take a command")
	}
	return nil
}

// validateAutomationGrant is validateGrant for an automation.
func validateAutomationGrant(grant string) error {
	prefix, name, _ := strings.Cut(grant, ":")
	switch prefix + ":" {
	case abi.GrantActionPrefix:
		if !slices.Contains(abi.GrantedActions(), name) {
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
