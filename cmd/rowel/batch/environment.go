package batch

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// loginVariables are what a login would set. A step has them even if nothing else is passed on, and a job gets them from
// its own login.
var loginVariables = [...]string{"HOME", "LOGNAME", "PATH", "SHELL", "USER"}

// Variables returns the options that SBATCH_ variables of an environment give. A flag is
// given by an empty value, yes, or a number other than 0.
func Variables(environment []string) ([]Setting, error) {
	current := variableMap(environment)
	if hint := withoutOuterJob(variableMap(environment))["SLURM_HINT"]; hint != "" && current["SBATCH_HINT"] == "" {
		current["SBATCH_HINT"] = hint // sbatch reads both
	}
	options := sharedOptions()
	var settings []Setting
	for i := range options {
		o := &options[i]
		value, ok := current[o.Variable]
		switch {
		case o.Variable == "" || !ok, value == "" && o.AcceptsEmpty():
		case o.Lacks != "":
			return nil, fmt.Errorf("%s: %w", o.Variable, o.Refusal())
		case o.Name == "requeue" && !strings.EqualFold(value, "expedite"): // a flag, except for that value
			if setsFlag(value) {
				settings = append(settings, Setting{o, o.Bare})
			}
		case o.Value != "" || setsFlag(value):
			settings = append(settings, Setting{o, value})
		}
	}
	return settings, nil
}

// setsFlag reports whether the value of a variable turns on an option that takes none.
func setsFlag(value string) bool {
	positive := strings.Trim(value, "0123456789") == "" && strings.Trim(value, "0") != ""
	return value == "" || value == "yes" || positive
}

// environment chooses the variables to pass on to the job. One that is not text cannot be passed on: that is an error if
// --export names it, and otherwise a note.
func (r *Request) environment(by Submitter) (variables, notes []string, err error) {
	current := variableMap(by.Environment)
	if !r.step {
		current = withoutOuterJob(current)
	}
	var chosen map[string]string
	if r.exportFile != "" {
		chosen, err = r.readExportFile()
		chosen = maps.Clone(chosen)
	} else {
		chosen, err = exported(r.export, current, r.step)
	}
	if err != nil {
		return nil, nil, err
	}
	if !r.step {
		chosen["SLURM_SUBMIT_DIR"], chosen["SLURM_SUBMIT_HOST"] = by.Directory, by.Host
		maps.Copy(chosen, r.optionVariables())
		if r.loginTimeout != "" {
			chosen["ROWEL_GET_USER_ENV"] = r.loginTimeout
		}
	}
	r.passLimits(chosen, by.Limits)
	maps.Copy(chosen, r.contained)
	notes = r.completeContainer(chosen)
	for name, value := range chosen {
		if !utf8.ValidString(name) || !utf8.ValidString(value) {
			if r.exportsByName(name) {
				return nil, nil, fmt.Errorf("--export: variable %.80q is not valid UTF-8: pass its value in a file, or encode it", name)
			}
			notes = append(notes, fmt.Sprintf("environment variable %q is not valid UTF-8: the job runs without it", name))
			continue
		}
		variables = append(variables, name+"="+value)
	}
	slices.Sort(variables)
	slices.Sort(notes)
	return variables, append(notes, r.warnings...), nil
}

// exportsByName reports whether --export lists a variable.
func (r *Request) exportsByName(name string) bool {
	items, _ := splitExport(r.export) // an invalid list names none
	return slices.ContainsFunc(items, func(item string) bool { return item == name || strings.HasPrefix(item, name+"=") })
}

// exported chooses as sbatch --export does: "ALL", "NONE" (what a login would set), or a
// list of NAME and NAME=value in which ALL may stand too. Without withLogin, the job's own login is left to set them.
func exported(export string, current map[string]string, withLogin bool) (map[string]string, error) {
	items, err := splitExport(export)
	if err != nil {
		return nil, err
	}
	chosen := map[string]string{}
	choose := func(name string) {
		if value, ok := current[name]; ok {
			chosen[name] = value
		}
	}
	for name := range current {
		if withLogin && slices.Contains(loginVariables[:], name) || strings.HasPrefix(name, "SLURM_") || strings.HasPrefix(name, "ROWEL_") ||
			name == "SLURMD_NODENAME" {
			choose(name)
		}
	}
	for _, item := range items {
		name, value, isAssignment := strings.Cut(item, "=")
		switch {
		case isAssignment:
			chosen[name] = value
		case item == "ALL":
			for name := range current {
				choose(name)
			}
		case item != "NONE":
			choose(item)
		}
	}
	return chosen, nil
}

// splitExport splits a list at the commas outside double quotes, which stay.
func splitExport(list string) ([]string, error) {
	quoted := false
	start := 0
	var items []string
	for i, c := range list + "," {
		switch {
		case c == '"':
			quoted = !quoted
		case c == ',' && (!quoted || i == len(list)):
			items = append(items, list[start:i])
			start = i + 1
		}
	}
	for _, item := range items {
		if item == "" || item[0] == '=' {
			return nil, fmt.Errorf("missing variable name in %.80q", list)
		}
		if item == "NONE" && len(items) > 1 {
			return nil, fmt.Errorf("NONE cannot be combined with other variables")
		}
	}
	return items, nil
}

func variableMap(environment []string) map[string]string {
	variables := make(map[string]string, len(environment))
	for _, entry := range environment {
		if name, value, ok := strings.Cut(entry, "="); ok && name != "" {
			variables[name] = value
		}
	}
	return variables
}

// setExportFile arranges for the file to be read once: it may be a descriptor, and all components need it.
func (r *Request) setExportFile(name string) error {
	r.readExportFile = sync.OnceValues(func() (map[string]string, error) { return readExportFile(name) })
	return setText(&r.exportFile, name)
}

// readExportFile reads NAME=value entries that each end in a NUL, from a file or from a
// descriptor that was passed to us.
func readExportFile(name string) (map[string]string, error) {
	file, err := os.Open(name)
	if descriptor, notNumber := strconv.ParseUint(name, 10, 16); notNumber == nil && descriptor > 2 {
		file, err = os.NewFile(uintptr(descriptor), name), nil
	}
	if err != nil {
		return nil, fmt.Errorf("--export-file: %w", err)
	}
	defer file.Close()
	content, err := io.ReadAll(inputfile.Limit(file, name, core.MaxPayloadBytes))
	if err != nil {
		return nil, fmt.Errorf("--export-file: %w", err)
	}
	if problem := inputfile.CheckStart(content); problem != nil {
		return nil, fmt.Errorf("--export-file: %s: %w", name, problem)
	}
	return variableMap(strings.Split(string(content), "\x00")), nil
}

// setLoginTimeout reads the value of --get-user-env. Both of Slurm's modes, S and L, mean a login shell.
func (r *Request) setLoginTimeout(text string) error {
	seconds := cmp.Or(strings.TrimRight(text, "SsLl"), "0")
	if _, err := strconv.ParseUint(seconds, 10, 16); err != nil {
		return fmt.Errorf("invalid timeout %.80q: give seconds, such as 10 or 10L", text)
	}
	r.loginTimeout = seconds
	return nil
}
