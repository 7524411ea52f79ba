package console

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// waiting is a pending reason in a few words, for lists. The job's page has the whole sentence.
type waiting struct {
	Words string
	Stuck bool // it cannot start until someone changes the job or the cluster
}

var reasonWords = map[core.Reason]waiting{
	core.ReasonNone:              {Words: "just submitted"},
	core.ReasonPolicy:            {Words: "a rule of the site"},
	core.ReasonPriority:          {Words: "other jobs are ahead"},
	core.ReasonResources:         {Words: "nodes are busy"},
	core.ReasonNodesNotAvailable: {Words: "nodes are down or reserved"},
	core.ReasonJobArrayTaskLimit: {Words: "the array’s own limit"},
	core.ReasonDependency:        {Words: "waits for another job"},
	core.ReasonBeginTime:         {Words: "before its begin time"},
	core.ReasonJobHeldUser:       {Words: "held by its owner"},
	core.ReasonJobHeldAdmin:      {Words: "held by an operator"},
	core.ReasonLicenses:          {Words: "licenses are in use"},
	core.ReasonPowerUp:           {Words: "nodes are powering up"},
	core.ReasonReservation:       {Words: "waits for its reservation"},
	core.ReasonPartitionDown:     {Words: "its partition is down"},
	core.ReasonPartitionInactive: {Words: "its partition is inactive"},

	core.ReasonBadConstraints:           {Words: "no node fits", Stuck: true},
	core.ReasonDependencyNeverSatisfied: {Words: "its dependency has failed", Stuck: true},
	core.ReasonReservationDeleted:       {Words: "its reservation is gone", Stuck: true},
	core.ReasonPartitionConfig:          {Words: "its partition refuses it", Stuck: true},
	core.ReasonPartitionNodeLimit:       {Words: "its partition’s node limit", Stuck: true},
	core.ReasonPartitionTimeLimit:       {Words: "its partition’s time limit", Stuck: true},
	core.ReasonAccountNotAllowed:        {Words: "its account is not allowed", Stuck: true},
	core.ReasonQOSNotAllowed:            {Words: "its QOS is not allowed", Stuck: true},
	core.ReasonInvalidAccount:           {Words: "its account is invalid", Stuck: true},
	core.ReasonInvalidQOS:               {Words: "its QOS is invalid", Stuck: true},
}

// waitingFor describes a reason. Those of limits are composed of words, as docs/states.md lists them.
func waitingFor(reason core.Reason) waiting {
	if known, found := reasonWords[reason]; found {
		return known
	}
	code := string(reason)
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(code, part) })
	}
	holder := "QOS"
	switch {
	case strings.HasPrefix(code, "Assoc"):
		holder = "account"
	case !strings.HasPrefix(code, "QOS") && !strings.HasPrefix(code, "Max"):
		return waiting{Words: code}
	}
	switch {
	case has("PerJob", "PerNode"):
		return waiting{Words: "too large for its " + holder, Stuck: true}
	case strings.HasPrefix(code, "QOSMin"):
		return waiting{Words: "too small for its QOS", Stuck: true}
	case has("Minutes", "Wall") && !has("Run"):
		return waiting{Words: "its " + holder + "’s budget"}
	}
	return waiting{Words: "a limit of its " + holder}
}
