package slurmfmt

import (
	"fmt"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// groupNames caches lookups, which may ask a directory server, by GID.
var groupNames sync.Map

// cachedName expires, because rowel web outlives renamed groups and outages of the directory.
type cachedName struct {
	name    string
	expires time.Time
}

// GroupName returns the name of a group on this machine, or its number.
func GroupName(gid uint32) string {
	if cached, known := groupNames.Load(gid); known && time.Now().Before(cached.(cachedName).expires) {
		return cached.(cachedName).name
	}
	name := strconv.FormatUint(uint64(gid), 10)
	if group, err := user.LookupGroupId(name); err == nil {
		name = group.Name
	}
	groupNames.Store(gid, cachedName{name, time.Now().Add(time.Minute)})
	return name
}

// UserName returns the name of a user on this machine, or the number.
func UserName(uid uint32) string {
	number := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(number); err == nil {
		return u.Username
	}
	return number
}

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
