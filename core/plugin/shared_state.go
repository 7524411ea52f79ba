package plugin

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/sdk/abi"
)

// StateGrants returns the grants that a plugin needs to read the state of other plugins. Each has the name of the
// input that asks for it.
func StateGrants(m abi.Manifest) (grants []string) {
	for _, input := range m.Inputs {
		if strings.HasPrefix(input, abi.InputStateOf) && !slices.Contains(grants, input) {
			grants = append(grants, input)
		}
	}
	return grants
}

// requestStateGrants adds those grants to a manifest, so that no activation can do without them.
func requestStateGrants(m *abi.Manifest) {
	for _, grant := range StateGrants(*m) {
		if !slices.Contains(m.Grants, grant) {
			m.Grants = append(m.Grants, grant)
		}
	}
}

// validateStateGrant is validateGrant for another plugin's state.
func validateStateGrant(m abi.Manifest, grant string) error {
	name := strings.TrimPrefix(grant, abi.InputStateOf)
	switch {
	case !pluginName().MatchString(name):
		return errors.New("which names no valid plugin")
	case name == m.Name:
		return fmt.Errorf("which names the plugin itself: use the input %q", abi.InputState)
	case !slices.Contains(m.Inputs, grant):
		return fmt.Errorf("which requires the input %q in the manifest", grant)
	}
	return nil
}
