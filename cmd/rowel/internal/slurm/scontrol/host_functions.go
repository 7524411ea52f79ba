package scontrol

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/hostfunc"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// withHostFunctions makes a request expand the host list functions in its node lists first. Those are the values of the
// keys that have "node" in their names, and the words without a key.
func withHostFunctions(run func(*session, []string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		args = slices.Clone(args)
		for i, arg := range args {
			key, list, hasKey := strings.Cut(arg, "=")
			if !hasKey || core.HasHostFunctions(key) { // as in feature{gpu=a100}
				key, list, hasKey = "", arg, false
			}
			name := strings.ToLower(key)
			isNodeList := !hasKey || strings.Contains(name, "node")
			if !isNodeList || !core.HasHostFunctions(list) {
				continue
			}
			expand := hostfunc.ExpandSome
			if strings.Contains(name, "exc") { // ExcNodeList and SuspendExcNodes
				expand = hostfunc.Expand
			}
			err := s.connect(func(from *client.Client, _ string) error {
				expanded, err := expand(s.ctx(), from, list)
				args[i] = strings.TrimSuffix(arg, list) + expanded
				return err
			})
			if err != nil {
				return err
			}
		}
		return run(s, args)
	}
}
