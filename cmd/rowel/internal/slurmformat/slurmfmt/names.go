package slurmfmt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// GroupName returns the name of a group on this machine, or its number.
func GroupName(gid uint32) string { return client.Accounts().GroupName(gid) }

// UserName returns the name of a user on this machine, or the number.
func UserName(uid uint32) string { return client.Accounts().UserName(uid) }

// unusedStates are the names and codes of Slurm's job states that no job has in Rowel.
const unusedStates = `CONFIGURING CF EXPEDITING LAUNCH_FAILED POWER_UP_NODE RECONFIG_FAIL REQUEUE_FED RF REQUEUE_HOLD RH
	RESIZING RS RESV_DEL_HOLD RD REVOKED RV SIGNALING SI SPECIAL_EXIT SE STAGE_OUT SO STOPPED ST UPDATE_DB`

// ParseJobStates parses names and codes of job states in any case; "all" selects every state. States that Rowel
// does not use are valid and omitted, so an empty result for a non-empty list means that no job matches.
func ParseJobStates(texts []string) ([]core.JobState, error) {
	var states []core.JobState
	for _, text := range texts {
		text = strings.TrimSpace(text)
		state, err := core.ParseJobState(text)
		switch {
		case err == nil:
			states = append(states, state)
		case strings.EqualFold(text, "all"):
			states = append(states, view.JobStates()...)
		case !slices.Contains(strings.Fields(unusedStates), strings.ToUpper(text)):
			return nil, fmt.Errorf("invalid job state %.80q: use names or codes such as PENDING, R or all", text)
		}
	}
	slices.Sort(states)
	return slices.Compact(states), nil
}
