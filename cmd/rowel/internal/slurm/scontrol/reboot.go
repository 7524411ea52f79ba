package scontrol

import (
	"context"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// reboot handles "reboot [ASAP] [nextstate=RESUME|DOWN] [reason=TEXT] ALL|NODES".
func reboot(s *session, args []string) error {
	var request core.RebootNodes
	var lists []string
	for _, arg := range args {
		switch key, value, assigns := strings.Cut(arg, "="); strings.ToLower(key) {
		case "asap":
			request.Reboot.ASAP = true
		case "reason":
			request.Reboot.Reason = strings.Trim(value, `"`)
		case "nextstate":
			request.Reboot.Next = map[string]string{"RESUME": core.RebootThenResume, "DOWN": core.RebootThenDrain}[strings.ToUpper(value)]
			if request.Reboot.Next == "" {
				return usagef("Invalid state: %.40s: use nextstate=RESUME or nextstate=DOWN", value)
			}
		default:
			if lists = append(lists, arg); assigns {
				return usagef("Invalid input: %.80s: reboot takes ASAP, nextstate= and reason=", arg)
			}
		}
	}
	return s.reboot(request, lists)
}

func cancelReboot(s *session, args []string) error {
	return s.reboot(core.RebootNodes{Cancel: true}, args)
}

func (s *session) reboot(request core.RebootNodes, lists []string) error {
	if len(lists) != 1 {
		return usagef("Missing node list. Specify ALL or one list of nodes")
	}
	return s.edit(func(e *Editor) error { return e.Reboot(s.ctx(), lists[0], request) })
}

// Reboot sends a request for the nodes of one host list. ALL leaves out those that are off or rebooting.
func (e *Editor) Reboot(ctx context.Context, list string, request core.RebootNodes) (err error) {
	if !strings.EqualFold(list, core.AllNodes) {
		if request.Names, err = core.ExpandHosts(list); err != nil {
			return usagef("%w", err)
		}
		return e.Client.RebootNodes(ctx, request)
	}
	v, err := e.inventory(ctx)
	if err != nil {
		return err
	}
	for _, n := range v.nodes {
		if n.Power.State == "" {
			request.Names = append(request.Names, n.Name)
		}
	}
	return e.Client.RebootNodes(ctx, request)
}
