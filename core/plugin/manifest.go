package plugin

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core/internal/format"
	"github.com/rowelhq/rowel/sdk/abi"
)

// The bounds of a manifest, in bytes.
const (
	maxManifest    = 64 << 10
	maxDescription = 1 << 10
	maxGrantPath   = 1 << 10
)

// maxGrants is how many grants a plugin may request.
const maxGrants = 32

var (
	pluginName = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
	})
	// semver is the expression that semver.org recommends, without its groups.
	semver = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:0|[1-9]\d*)\.(?:0|[1-9]\d*)\.(?:0|[1-9]\d*)` +
			`(?:-(?:0|[1-9]\d*|\d*[a-zA-Z-][0-9a-zA-Z-]*)(?:\.(?:0|[1-9]\d*|\d*[a-zA-Z-][0-9a-zA-Z-]*))*)?` +
			`(?:\+[0-9a-zA-Z-]+(?:\.[0-9a-zA-Z-]+)*)?$`)
	})
)

// parseManifest parses and validates a manifest. It ignores unknown fields, which a newer minor version may add.
func parseManifest(src []byte) (abi.Manifest, error) {
	var m abi.Manifest
	if len(src) > maxManifest {
		return m, fmt.Errorf("manifest too large: %d bytes, the limit is %d", len(src), maxManifest)
	}
	if !utf8.Valid(src) {
		return m, fmt.Errorf("the manifest is not UTF-8")
	}
	if err := json.Unmarshal(src, &m); err != nil {
		return m, fmt.Errorf("invalid JSON in the manifest: %w", err)
	}
	switch {
	case m.ABI != abi.Major:
		return m, fmt.Errorf("the manifest declares ABI %d, this controller supports ABI %d", m.ABI, abi.Major)
	case workExport[m.Kind] == "":
		return m, fmt.Errorf(
			"invalid kind %q in the manifest: use policy, check, admission, automation, or gate for a rule",
			shorten(m.Kind))
	case !pluginName().MatchString(m.Name):
		return m, fmt.Errorf("invalid plugin name %q: use at most 63 lower-case letters, digits and '-'",
			shorten(m.Name))
	case len(m.Version) > 64 || !semver().MatchString(m.Version):
		return m, fmt.Errorf("the version %q is not a semantic version such as 1.0.0", shorten(m.Version))
	case len(m.Description) > maxDescription:
		return m, fmt.Errorf("description too long: %d bytes, the limit is %d", len(m.Description), maxDescription)
	case m.ConfigSchema != "" && !json.Valid([]byte(m.ConfigSchema)):
		return m, fmt.Errorf("the configuration schema is not JSON")
	}
	requestStateGrants(&m)
	return m, errors.Join(checkOnFailure(m), checkGrants(m), checkInputs(m))
}

// checkInputs refuses an input that the host cannot give to a plugin of this kind.
func checkInputs(m abi.Manifest) error {
	known := inputsOf(m.Kind)
	ranks := slices.Contains(m.Inputs, abi.InputScoring) || slices.Contains(m.Inputs, abi.InputCosts)
	if slices.Contains(m.Inputs, abi.InputOnlyScoring) && !ranks {
		return fmt.Errorf("the input %s requires the input %s or %s",
			abi.InputOnlyScoring, abi.InputScoring, abi.InputCosts)
	}
	for _, input := range m.Inputs {
		isData, err := checkDataInput(input)
		if err != nil {
			return err
		}
		if !isData && !slices.Contains(known, input) {
			return fmt.Errorf("unknown input %q in the manifest: kind %s has the inputs %q",
				shorten(input), m.Kind, known)
		}
	}
	return nil
}

// inputsOf returns the optional inputs of a kind, apart from state and feeds.
func inputsOf(kind string) []string {
	switch kind {
	case abi.KindPolicy:
		return abi.PolicyInputs()
	case abi.KindAdmission:
		return abi.AdmissionInputs()
	case abi.KindCheck:
		return []string{abi.InputCommands}
	case abi.KindGate:
		return abi.GateInputs()
	case abi.KindAutomation:
		return abi.AutomationInputs()
	}
	return nil
}

// failureModes has the values of on_failure for each kind that takes one.
var failureModes = map[string][2]string{
	abi.KindCheck:     {abi.OnFailureKeep, abi.OnFailureDrain},
	abi.KindAdmission: {abi.OnFailureAllow, abi.OnFailureDeny},
	abi.KindGate:      {abi.OnFailureAllow, abi.OnFailureDeny},
}

func checkOnFailure(m abi.Manifest) error {
	modes, has := failureModes[m.Kind]
	switch {
	case m.Kind == abi.KindAutomation && m.OnFailure != "":
		return fmt.Errorf("invalid on_failure %q in the manifest: a failed call of an automation has no effect",
			shorten(m.OnFailure))
	case !has && m.OnFailure != "":
		return fmt.Errorf("invalid on_failure %q in the manifest: a failed %s is always replaced by the fallback",
			shorten(m.OnFailure), m.Kind)
	case has && m.OnFailure != modes[0] && m.OnFailure != modes[1]:
		return fmt.Errorf("invalid on_failure %q in the manifest: a plugin of kind %s must declare %q or %q",
			shorten(m.OnFailure), m.Kind, modes[0], modes[1])
	}
	return nil
}

// checkGrants rejects a grant that no plugin of this kind can have.
func checkGrants(m abi.Manifest) error {
	if len(m.Grants) > maxGrants {
		return fmt.Errorf("too many grants requested: %d, the limit is %d", len(m.Grants), maxGrants)
	}
	for _, grant := range m.Grants {
		if err := validateGrant(m, grant); err != nil {
			return fmt.Errorf("the plugin requests the grant %q, %w", shorten(grant), err)
		}
	}
	return nil
}

// shorten truncates a guest's text for use in an error.
func shorten(s string) string { return format.Shorten(s, 200) }
