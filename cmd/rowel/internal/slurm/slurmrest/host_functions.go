package slurmrest

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/hostfunc"
	"github.com/rowelhq/rowel/core"
)

// expandHostFunctions replaces the functions, such as switch{NAME}, in the node lists of a request's body.
func (c *call) expandHostFunctions(value any) error {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			if err := c.expandHostFunctions(item); err != nil {
				return err
			}
		}
	case object:
		for name, member := range value {
			var err error
			if name == "required_nodes" || name == "excluded_nodes" || name == "node_list" {
				err = c.expandMember(value, name)
			} else {
				err = c.expandHostFunctions(member)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *call) expandMember(in object, name string) error {
	items, _ := parseArray(in[name]) // the field's own parser refuses another type
	list := strings.Join(items, ",")
	if !core.HasHostFunctions(list) {
		return nil
	}
	expand := hostfunc.ExpandSome
	if name == "excluded_nodes" {
		expand = hostfunc.Expand
	}
	expanded, err := expand(c.Context(), c.client, list)
	if err != nil {
		return fmt.Errorf("invalid field %s: %w", name, err)
	}
	in[name] = expanded
	return nil
}
