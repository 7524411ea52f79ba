package plancheck

import (
	"errors"
	"fmt"
	"reflect"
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
		abi.ActionUpdate, abi.ActionSignal, abi.ActionSuspend, abi.ActionResumeJob, abi.ActionRequeueFinished, abi.ActionHoldEnd,
		abi.ActionBlame,
	}
	onNodes := []string{abi.ActionDrain, abi.ActionResume, abi.ActionPower, abi.ActionReboot}
	switch {
	case needsOwnGrant(a) && !slices.Contains(abi.GrantedActions(), a.Kind):
		return fmt.Errorf("unknown kind: use run, warn or one of %s", strings.Join(abi.GrantedActions(), ", "))
	case a.Reason == "" && needsOwnGrant(a) && a.Kind != abi.ActionAllow && a.Kind != abi.ActionCheck:
		return errors.New("a reason is required")
	case len(a.Reason) > abi.MaxSentence || len(a.Tag) > abi.MaxTagBytes:
		return fmt.Errorf("a reason has at most %d bytes, and a tag %d", abi.MaxSentence, abi.MaxTagBytes)
	case slices.Contains(onJob, a.Kind) && a.Job == 0:
		return errors.New("it names no job")
	case (a.OnNode || slices.Contains(onNodes, a.Kind)) && len(a.Nodes) == 0:
		return errors.New("it names no nodes")
	case (a.Kind == abi.ActionEndReservation) != (a.Reservation != ""):
		return errors.New("end_reservation requires a reservation, and no other action takes one")
	case len(a.Reservation) > abi.MaxSentence:
		return errors.New("the reservation's name is too long")
	case a.Kind == abi.ActionCheck && a.Job == 0 && len(a.Nodes) == 0:
		return errors.New("it names neither a job nor nodes")
	case a.Kind == abi.ActionBlame && a.Cause != "" && len(a.Nodes) == 0:
		return errors.New("it names no nodes")
	case (a.Kind == abi.ActionBlame && len(a.Nodes) > 0) != (a.Cause != ""):
		return errors.New("blame requires a cause, and no other action takes one")
	case len(a.Cause) > abi.MaxCauseBytes:
		return fmt.Errorf("a cause has at most %d bytes", abi.MaxCauseBytes)
	case a.Kind == abi.ActionRun && a.Command == "":
		return errors.New("it names no command")
	case a.Command != "" && a.Kind != abi.ActionRun && a.Kind != abi.ActionPower:
		return errors.New("only run and power take a command")
	case a.Command != "" && a.Power == abi.PowerDown:
		return errors.New("the order down takes no command")
	case a.Split && !a.Retry:
		return errors.New("split requires retry")
	case a.Undrain && a.Power != abi.PoweringDown:
		return errors.New("undrain requires the power state powering_down")
	}
	return checkJobAction(a)
}

// needsOwnGrant reports whether an action requires a grant for its kind.
func needsOwnGrant(a *abi.Action) bool { return a.Kind != abi.ActionRun && a.Kind != abi.ActionWarn }

func checkJobAction(a *abi.Action) error {
	switch {
	case a.Set != nil && a.Kind != abi.ActionUpdate && a.Kind != abi.ActionSubmit:
		return errors.New("only update and submit take set")
	case a.User != "" && a.Kind != abi.ActionSubmit:
		return errors.New("only submit takes a user")
	case a.Kind == abi.ActionUpdate:
		return checkUpdate(a.Set)
	case a.Kind == abi.ActionSubmit && (a.Job == 0) == (a.User == ""):
		return errors.New("name either a job to copy or a user")
	case a.User != "" && (a.Set == nil || a.Set.WorkDir == nil || a.Set.Script == nil && a.Set.Argv == nil):
		return errors.New("a new job requires chdir, and script or argv")
	case a.Kind == abi.ActionSignal && (a.Signal < 1 || a.Signal > 64):
		return errors.New("the signal must be a number from 1 to 64")
	case a.Scope != "" && a.Scope != abi.ScopeScript && a.Scope != abi.ScopeAll:
		return errors.New("the scope must be script, all or empty")
	case (a.Kind == abi.ActionHoldEnd || a.Kind == abi.ActionCheck) && (a.Seconds < 0 || a.Seconds > abi.MaxEndSeconds):
		return fmt.Errorf("seconds must be from 0 to %d", abi.MaxEndSeconds)
	}
	return nil
}

// UpdatableFields returns the names of the fields of an abi.Amendment that an update can set.
func UpdatableFields() []string {
	return strings.Fields(`job_name comment admin_comment partition account qos reservation time_seconds time_min_seconds
		nice priority begin deadline dependency constraint nodelist exclude nodes max_nodes ntasks cpus_per_task
		ntasks_per_node mincpus mem_mib mem_per_cpu_mib gres gres_per_job gres_per_task licenses requeue output error mail_user`)
}

// setFields returns the names of the fields that an amendment sets.
func setFields(set *abi.Amendment) (names []string) {
	for field, value := range reflect.ValueOf(*set).Fields() {
		if !value.IsNil() {
			names = append(names, strings.TrimSuffix(field.Tag.Get("json"), ",omitempty"))
		}
	}
	return names
}

func checkUpdate(set *abi.Amendment) error {
	if set == nil || *set == (abi.Amendment{}) {
		return errors.New("it sets no field")
	}
	updatable := UpdatableFields()
	for _, name := range setFields(set) {
		if !slices.Contains(updatable, name) {
			return fmt.Errorf("an update cannot set %s, only %s", name, strings.Join(updatable, ", "))
		}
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
	if needsOwnGrant(a) {
		grants = append(grants, abi.GrantActionPrefix+a.Kind)
	}
	if a.Undrain {
		grants = append(grants, abi.GrantActionPrefix+abi.ActionResume)
	}
	switch {
	case a.Command == "":
		return grants
	case a.OnNode:
		return append(grants, abi.GrantNodeCommandPrefix+a.Command)
	}
	return append(grants, abi.GrantCommandPrefix+a.Command)
}
