package batch

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ParseHetGroups returns the ascending components that a value of --het-group lists, such as "0,2-4".
func ParseHetGroups(text string) (offsets []uint32, err error) {
	list := text
	if strings.HasPrefix(list, "[") && strings.HasSuffix(list, "]") {
		list = list[1 : len(list)-1]
	}
	var listed [core.MaxComponents]bool
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(item, "-")
		if !isRange {
			to = from
		}
		first, badFirst := strconv.ParseUint(from, 10, 32)
		last, badLast := strconv.ParseUint(to, 10, 32)
		if badFirst != nil || badLast != nil || first > last || last >= core.MaxComponents {
			return nil, fmt.Errorf("invalid value %.80q: list components from 0 to %d, such as 1 or 0,2-4", text, core.MaxComponents-1)
		}
		for offset := first; offset <= last; offset++ {
			listed[offset] = true
		}
	}
	for offset, chosen := range listed {
		if chosen {
			offsets = append(offsets, uint32(offset))
		}
	}
	return offsets, nil
}

// ComponentEnvironment returns the environment of a heterogeneous job for a step in one of its components: each variable
// that has the suffix _HET_GROUP_N for any component gets the value of this one, or is removed. The job's ID stays.
func ComponentEnvironment(environment []string, offset uint32) []string {
	variables, own := variableMap(environment), map[string]string{}
	for name, value := range variables {
		plain, group, found := strings.Cut(name, "_HET_GROUP_")
		if !found || !describesComponents(name) || strings.HasSuffix(plain, "_JOB_ID") || strings.HasSuffix(plain, "_JOBID") {
			continue
		}
		delete(variables, plain)
		if group == strconv.Itoa(int(offset)) {
			own[plain] = value
		}
	}
	maps.Copy(variables, own)
	return variableList(variables)
}

// JobEnvironment returns the environment that the request would submit with a new job.
func (r *Request) JobEnvironment(by Submitter) ([]string, error) {
	variables, _, err := r.environment(by)
	return variables, err
}

// JoinPart makes a step one of several parts of a heterogeneous step. first is the request of the first part.
func (r *Request) JoinPart(s *Step, first *Request) error {
	switch {
	case r.steps.multiProg:
		return errors.New("--multi-prog cannot be used in a heterogeneous step: give each part its own command")
	case r.steps.mpi != first.steps.mpi:
		return errors.New("--mpi applies to the whole step: give it in the first part only")
	}
	if !slices.Contains(r.given, "open-mode") { // as in Slurm
		s.Options.Tasks.Append = true
	}
	if r == first {
		return nil
	}
	if first.Terminal { // only the first task has it
		s.Input.None = true
	}
	if s.Prolog == first.steps.prolog {
		s.Prolog = ""
	}
	if s.Epilog == first.steps.epilog {
		s.Epilog = ""
	}
	return nil
}
