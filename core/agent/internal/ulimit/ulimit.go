// Package ulimit decides which soft resource limits of the submitting shell a job's script or task gets.
package ulimit

import (
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// SettingVariable has slurm.propagate_limits in the environment of a job.
	SettingVariable = "ROWEL_PROPAGATE_LIMITS"
	// shellVariable has all limits of a submission without --propagate, as in CORE=0,NOFILE=1024.
	shellVariable = "ROWEL_RLIMITS"
	// chosenPrefix begins the variables of the limits that the client has chosen.
	chosenPrefix = "SLURM_RLIMIT_"
)

var resources = map[string]int{
	"AS": unix.RLIMIT_AS, "CORE": unix.RLIMIT_CORE, "CPU": unix.RLIMIT_CPU, "DATA": unix.RLIMIT_DATA, "FSIZE": unix.RLIMIT_FSIZE,
	"MEMLOCK": unix.RLIMIT_MEMLOCK, "NOFILE": unix.RLIMIT_NOFILE, "NPROC": unix.RLIMIT_NPROC, "RSS": unix.RLIMIT_RSS,
	"STACK": unix.RLIMIT_STACK,
}

// Of returns the limits for a process with this environment, by RLIMIT_ number. Without --propagate the cluster's setting
// chooses them, if it has one.
func Of(environment []string) map[int]uint64 {
	var setting, shell string
	var chosen []string
	for _, variable := range environment {
		switch name, value, _ := strings.Cut(variable, "="); {
		case name == SettingVariable:
			setting = value
		case name == shellVariable:
			shell = value
		case strings.HasPrefix(name, chosenPrefix):
			chosen = append(chosen, variable[len(chosenPrefix):])
		}
	}
	if setting != "" && shell != "" {
		wanted := strings.Split(setting, ",")
		chosen = slices.DeleteFunc(strings.Split(shell, ","), func(limit string) bool {
			name, _, _ := strings.Cut(limit, "=")
			return !slices.Contains(wanted, name) && !slices.Contains(wanted, "ALL")
		})
	}
	limits := map[int]uint64{}
	for _, limit := range chosen {
		name, value, _ := strings.Cut(limit, "=")
		soft, err := strconv.ParseUint(value, 10, 64)
		if resource, known := resources[name]; known && err == nil {
			limits[resource] = soft
		}
	}
	return limits
}

// Variables returns the limits of Of as Slurm gives them to task prologs and epilogs.
func Variables(environment []string) (variables []string) {
	limits := Of(environment)
	for name, resource := range resources {
		if soft, passed := limits[resource]; passed {
			variables = append(variables, chosenPrefix+name+"="+strconv.FormatUint(soft, 10))
		}
	}
	return variables
}

// OfMemory reports whether a limit could kill a Go process that sets it for a moment, to pass it on.
func OfMemory(resource int) bool { return resource == unix.RLIMIT_AS || resource == unix.RLIMIT_DATA }
