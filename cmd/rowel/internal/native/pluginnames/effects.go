package pluginnames

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	// firstResultsWait lets a node fetch and compile a check, and run it once.
	firstResultsWait = 20 * time.Second
	resultsPoll      = 250 * time.Millisecond
)

// WarnOfEffects tries plugins that were just activated on the real nodes. It names those that fail a check or lack a
// command. It prints nothing about an error, since the activation has succeeded and "rowel status" has the same warnings.
func WarnOfEffects(c *cli.Context, client *api.Client, names ...string) {
	list, err := client.Plugins(c.Context)
	if err != nil {
		return
	}
	deadline := time.Now().Add(firstResultsWait)
	for _, slot := range list.Slots {
		if slot.Active == nil || !slices.Contains(names, slot.Name) {
			continue
		}
		var warnings []string
		if slot.Kind == core.PluginCheck && slot.Active.Routine.When != core.CheckIdle {
			warnings = describeResults(slot.Active, awaitResults(c.Context, client, slot.Name, deadline))
		} else if slot.Kind == core.PluginAutomation {
			warnings = missingCommands(c.Context, client, slot.Active)
		}
		for _, warning := range warnings {
			command.Warn(c.App.ErrWriter, "warning: "+view.Printable(warning))
		}
	}
}

// maxShownResults bounds the lines of PrintShadowResults.
const maxShownResults = 20

// PrintShadowResults tells an author what the shadow check finds on the real nodes, with one line for those that are alike.
func PrintShadowResults(c *cli.Context, client *api.Client) {
	results := awaitResults(c.Context, client, core.ShadowSlot, time.Now().Add(firstResultsWait))
	var texts []string
	nodes := map[string][]string{}
	for _, node := range slices.SortedFunc(maps.Keys(results), core.CompareHosts) {
		text := describeResult(results[node])
		if nodes[text] == nil {
			texts = append(texts, text)
		}
		nodes[text] = append(nodes[text], node)
	}
	for _, text := range texts[:min(len(texts), maxShownResults)] {
		fmt.Fprintf(c.App.ErrWriter, "%.200s: %s\n", core.FoldHosts(nodes[text]), view.Printable(text))
	}
	if len(texts) > maxShownResults {
		fmt.Fprintf(c.App.ErrWriter, "and %d other results\n", len(texts)-maxShownResults)
	}
}

func describeResult(r core.CheckReport) string {
	text := "healthy"
	switch {
	case isAwaited(r):
		text = "no result yet"
	case r.Verdict == core.VerdictUnfit:
		text = "unhealthy: " + r.Reason
	case r.Fault != "":
		text = "the check has failed: " + r.Fault
	}
	if r.Values != nil {
		for _, name := range slices.Sorted(maps.Keys(r.Values.Node)) {
			text += fmt.Sprintf(", %s=%g", name, r.Values.Node[name])
		}
	}
	return text
}

func isAwaited(r core.CheckReport) bool { return r.Check == "" }

func awaitResults(ctx context.Context, client *api.Client, check string, deadline time.Time) map[string]core.CheckReport {
	for {
		results, err := client.CheckResults(ctx, check)
		if err != nil || time.Now().After(deadline) || !slices.ContainsFunc(slices.Collect(maps.Values(results)), isAwaited) {
			return results
		}
		time.Sleep(resultsPoll)
	}
}

func describeResults(check *core.Activation, results map[string]core.CheckReport) (warnings []string) {
	var failing, faulty, awaited []string
	for _, node := range slices.SortedFunc(maps.Keys(results), core.CompareHosts) {
		switch r := results[node]; {
		case isAwaited(r):
			awaited = append(awaited, node)
		case r.Verdict == core.VerdictUnfit:
			failing = append(failing, node)
		case r.Fault != "":
			faulty = append(faulty, node)
		}
	}
	if len(failing) > 0 {
		effect := fmt.Sprintf(`and will drain them; "rowel plugin rollback %s" undoes this`, check.Name)
		if check.Routine.Probation {
			effect = "and only warns until it has passed there once"
		}
		warnings = append(warnings, fmt.Sprintf("check %s fails on %d of %d nodes (%.200s), %s; %s: %s",
			check.Name, len(failing), len(results), core.FoldHosts(failing), effect, failing[0], results[failing[0]].Reason))
	}
	if len(faulty) > 0 {
		warnings = append(warnings, fmt.Sprintf("check %s does not run as granted on %.200s; %s: %s",
			check.Name, core.FoldHosts(faulty), faulty[0], results[faulty[0]].Fault))
	}
	if len(awaited) > 0 {
		warnings = append(warnings, fmt.Sprintf(`check %s has no result from %.200s yet: see "rowel status" later`,
			check.Name, core.FoldHosts(awaited)))
	}
	return warnings
}

// missingCommands names the nodes that lack a command which an automation is granted.
func missingCommands(ctx context.Context, client *api.Client, automation *core.Activation) (warnings []string) {
	for _, grant := range automation.Grants {
		name, isOfNodes := strings.CutPrefix(grant, abi.GrantNodeCommandPrefix)
		if grant == abi.GrantActionPrefix+abi.ActionReboot {
			name, isOfNodes = core.RebootCommand, true
		}
		if !isOfNodes {
			continue
		}
		if nodes, err := client.NodesWithoutCommand(ctx, name); err == nil && nodes != "" {
			warnings = append(warnings, fmt.Sprintf("%s is granted %s, but %.200s cannot run it: add a block command %q to the agents' settings",
				automation.Name, grant, nodes, name))
		}
	}
	return warnings
}
