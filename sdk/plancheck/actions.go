package plancheck

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// Actions returns an error if the form of an automation's actions makes its call a fault. Whether an action still
// applies to its job or nodes is decided when it is committed.
func Actions(actions []abi.Action) error {
	if len(actions) > abi.MaxActions {
		return fmt.Errorf("too many actions: %d, the limit is %d", len(actions), abi.MaxActions)
	}
	for i := range actions {
		if err := checkAction(&actions[i]); err != nil {
			return fmt.Errorf("action %d (%.80s): %w", i+1, actions[i].Kind, err)
		}
	}
	return nil
}

func checkAction(a *abi.Action) error {
	onJob := []string{
		abi.ActionCancel, abi.ActionRequeue, abi.ActionHold, abi.ActionRelease, abi.ActionNotify, abi.ActionAnnotate,
	}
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

// Granted returns an error for the first action that requires a grant which is not among the given ones.
func Granted(actions []abi.Action, grants []string) error {
	for i := range actions {
		for _, grant := range requiredGrants(&actions[i]) {
			if !slices.Contains(grants, grant) {
				return fmt.Errorf("action %d (%.80s) requires the grant %.100q", i+1, actions[i].Kind, grant)
			}
		}
	}
	return nil
}

func requiredGrants(a *abi.Action) (grants []string) {
	if a.Kind != abi.ActionRun {
		grants = append(grants, abi.GrantActionPrefix+a.Kind)
	}
	switch {
	case a.Command == "":
		return grants
	case a.OnNode:
		return append(grants, abi.GrantNodeCommandPrefix+a.Command)
	}
	return append(grants, abi.GrantCommandPrefix+a.Command)
}
