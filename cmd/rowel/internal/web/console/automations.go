package console

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// maxActions bounds the audit events that the list of actions searches.
const maxActions = 1000

type runsPage struct {
	Pager
	Runs        []run
	States      []core.RunState
	Counts      map[core.RunState]int
	Automations map[string]bool // those that have runs
	Skip        int             // how many of the selected runs accept it
	Replay      int
}

type run struct{ core.Run }

// Accepts reports whether to offer an action.
func (r run) Accepts(verb string) bool { return view.RunAccepts(r.Run, verb, false) }

// Tone returns the colour class of State.
func (r run) Tone() string {
	return map[core.RunState]string{
		core.RunWaiting: "plain", core.RunRunning: "busy", core.RunRetrying: "warn", core.RunFailed: "bad",
		core.RunSkipped: "plain",
	}[r.State]
}

// runState returns the parameter "state", which may be empty.
func (r *request) runState() (core.RunState, error) {
	state := core.RunState(r.Param("state"))
	if state != "" && !slices.Contains(view.RunStates(), state) {
		return "", core.Errorf(core.Invalid, "invalid state %.40q: use waiting, running, retrying, failed or skipped", state)
	}
	return state, nil
}

// runList returns no page to a caller who lacks the role, because the cache would not refuse them.
func runList(r *request) (any, error) {
	state, err := r.runState()
	if err != nil || r.Caller.Role < core.RoleOperator {
		return nil, err
	}
	all := fromLeader(r, "Runs", public("runs"), func(ctx context.Context, c *client.Client) (*[]core.Run, error) {
		runs, err := c.Runs(ctx, client.RunFilter{})
		return &runs, err
	})
	if all == nil {
		return nil, nil
	}
	page, counts, name := &runsPage{Automations: map[string]bool{}}, map[core.RunState]int{}, r.Param("automation")
	var found []run
	for _, record := range slices.Backward(*all) {
		page.Automations[record.Slot] = true
		if name == "" || name == record.Slot {
			counts[record.State]++
			if state == "" || state == record.State {
				found = append(found, run{record})
			}
		}
	}
	page.Automations[name] = true
	delete(page.Automations, "") // reboots
	page.States, page.Counts = view.RunStates(), counts
	for _, selected := range found {
		if selected.Accepts(core.SkipRuns) {
			page.Skip++
		}
		if selected.Accepts(core.ReplayRuns) {
			page.Replay++
		}
	}
	page.Runs, page.Pager, err = sortedPage(r, found, sortKeys[run]{
		"command":  by(func(r run) string { return r.Command }),
		"state":    by(func(r run) int { return slices.Index(view.RunStates(), r.State) }),
		"since":    by(func(r run) int64 { return r.At.UnixMilli() }),
		"failures": by(func(r run) uint32 { return r.Failures }),
	})
	return page, err
}

// changeRuns skips or replays the runs with an ID or a state, as "rowel plugin runs" does.
func changeRuns(r *request, verb string) (string, error) {
	state, err := r.runState()
	filter := client.RunFilter{Automation: r.Param("automation"), IDs: strings.Fields(r.Param("id"))}
	switch {
	case verb != core.SkipRuns && verb != core.ReplayRuns:
		return "", errNoPage
	case err != nil:
		return "", err
	case state == "" && len(filter.IDs) == 0:
		return "", core.Errorf(core.Invalid, "no run is selected: give an id or a state")
	}
	runs, err := r.Caller.Client.Runs(r.ctx, filter)
	if err != nil {
		return "", err
	}
	var ids []string
	for _, run := range runs {
		if (state == "" || state == run.State) && view.RunAccepts(run, verb, len(filter.IDs) > 0) {
			ids = append(ids, run.ID)
		}
	}
	if len(ids) == 0 {
		return "", core.Errorf(core.Conflict, "there is no run to %s: it has succeeded or changed its state", verb)
	}
	return "/automations", r.Caller.Client.ControlRuns(r.ctx, verb, ids)
}

type actionsPage struct {
	Pager
	Actions   []core.AuditEvent
	Truncated bool
}

// actionList checks the role for the same reason as runList.
func actionList(r *request) (any, error) {
	if r.Caller.Role < core.RoleAdmin {
		return nil, nil
	}
	all := fromLeader(r, "Actions", public("actions"), latestActions)
	if all == nil {
		return nil, nil
	}
	matches, page := r.search(), &actionsPage{Truncated: len(*all) == maxActions}
	found := slices.DeleteFunc(slices.Clone(*all), func(e core.AuditEvent) bool {
		return !matches(strings.ToLower(fmt.Sprintln(e.From, e.Call, e.Target, e.Refused)))
	})
	var err error
	page.Actions, page.Pager, err = sortedPage(r, found, sortKeys[core.AuditEvent]{
		"time":   by(func(e core.AuditEvent) uint64 { return e.Number }),
		"plugin": by(func(e core.AuditEvent) string { return e.From }),
		"action": by(func(e core.AuditEvent) string { return e.Call }),
	})
	return page, err
}

// latestActions reads those of the installed automations from the audit log.
func latestActions(ctx context.Context, c *client.Client) (*[]core.AuditEvent, error) {
	list, err := c.Plugins(ctx)
	if err != nil {
		return nil, err
	}
	filter := client.AuditFilter{Limit: maxActions}
	for _, p := range list.Plugins {
		if p.Kind == core.PluginAutomation {
			filter.Users = append(filter.Users, "plugin:"+p.Name)
		}
	}
	if len(filter.Users) == 0 {
		return new([]core.AuditEvent), nil
	}
	actions, err := c.Audit(ctx, filter)
	return &actions, err
}
