package plugin

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// valueBytes is enough for the JSON of one value of a health check, with its job's ID.
const valueBytes = abi.MaxValueName + 64

// takeValues checks the values that a health check has published, and adds the attempts of their jobs.
func takeValues(published *abi.CheckValues, running []abi.NodeJob) (*core.CheckValues, error) {
	if published == nil {
		return nil, nil
	}
	if err := checkValues(published.Node); err != nil {
		return nil, err
	}
	values := &core.CheckValues{Node: published.Node}
	total := len(published.Node)
	unknown := make(map[uint64]bool, len(published.Jobs))
	for job := range published.Jobs {
		unknown[job] = true
	}
	for _, job := range running {
		delete(unknown, job.ID)
		own := published.Jobs[job.ID]
		if len(own) == 0 {
			continue
		}
		if err := checkValues(own); err != nil {
			return nil, err
		}
		values.Jobs = append(values.Jobs, core.JobValues{Job: core.JobID(job.ID), Attempt: job.Attempt, Values: own})
		total += len(own)
	}
	for job := range unknown { // any one of them
		return nil, fmt.Errorf("values for job %d, which is not in facts.running", job)
	}
	if total > abi.MaxTotalValues {
		return nil, fmt.Errorf("too many values: %d, the limit is %d", total, abi.MaxTotalValues)
	}
	return values, nil
}

func checkValues(values map[string]float64) error {
	if len(values) > abi.MaxValues {
		return fmt.Errorf("too many values for one node or job: %d, the limit is %d", len(values), abi.MaxValues)
	}
	for name := range values {
		hasOtherCharacters := strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") != ""
		if name == "" || len(name) > abi.MaxValueName || hasOtherCharacters {
			return fmt.Errorf("invalid value name %q: use 1 to %d of a-z, 0-9 and '_'", shorten(name), abi.MaxValueName)
		}
	}
	return nil
}
