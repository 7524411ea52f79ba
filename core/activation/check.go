package activation

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// testAgentCheck tests a health check that will run on agents, as far as a controller can. It blocks while another
// plugin is being loaded.
func (r *Registry) testAgentCheck(ctx context.Context, view *state.View, a *core.Activation) error {
	if !chans.Await(ctx, r.loadToken) {
		return context.Cause(ctx)
	}
	check, err := r.compile(ctx, view, a)
	r.loadToken <- struct{}{} // the test reads the granted paths, which are often on a file server
	if err != nil {
		return err
	}
	defer closeAll(ctx, []*guest{{plugin: check}})
	if grants := plugin.StateGrants(check.Manifest()); len(grants) > 0 {
		return core.Errorf(core.Invalid, "plugin %s reads %s, which agents do not have: run it on the leader", a.PluginRef, grants[0])
	}
	if err := check.Takes(settingsOf(a)); err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	if err := requireCommands(check, a); err != nil {
		return err
	}
	exist, _ := bounded.Call(ctx, &r.grantedPaths, func() (bool, error) { return grantedPathsExist(a.Grants), nil })
	if !exist { // also if they hang: that may be why the check is being activated
		return nil
	}
	if err := check.Configure(ctx, settingsOf(a)); err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	if err := testCheck(ctx, check, r.Data(check)); err != nil {
		return core.Errorf(core.Conflict, "plugin %s failed its activation test: %w", a.PluginRef, err)
	}
	return nil
}

// requireCommands refuses a check that reads command output and would get none: it would pass every node.
func requireCommands(check *plugin.Plugin, a *core.Activation) error {
	isCommand := func(grant string) bool { return strings.HasPrefix(grant, abi.GrantCommandPrefix) }
	if slices.Contains(check.Manifest().Inputs, abi.InputCommands) && !slices.ContainsFunc(a.Grants, isCommand) {
		return core.Errorf(core.Invalid,
			"missing grant: plugin %s reads command output; define a command in the agents' configuration and grant command:NAME", a.PluginRef)
	}
	return nil
}

// grantedPathsExist reports whether this machine has the directories that a check is granted on nodes.
func grantedPathsExist(grants []string) bool {
	for _, grant := range grants {
		path, isPath := strings.CutPrefix(grant, abi.GrantReadPrefix)
		if !isPath {
			continue
		}
		if _, err := os.Stat(path); err != nil {
			return false
		}
	}
	return true
}

// testCheck calls a health check with a synthetic node. Any verdict passes; a fault does not.
func testCheck(ctx context.Context, p *plugin.Plugin, data *abi.Data) error {
	gib := uint64(1024)
	found, err := p.Check(ctx, &abi.CheckRequest{Node: "drill", Data: data, Now: time.Now().UnixMilli(), Facts: abi.Facts{
		CPUs: 1, MemoryMiB: &gib, AvailableMiB: &gib, Kernel: "6.0.0",
		Filesystems: []abi.Filesystem{{Path: "/", SizeMiB: gib, FreeMiB: gib}},
	}})
	if err == nil && found.Fault != nil {
		return fmt.Errorf("test call with a synthetic node: %w", found.Fault)
	}
	return err
}

// Examine calls a health check that runs on the leader with a node's facts, which are abi.Facts in JSON. It returns
// false if the check is still loading or no longer active, and after ctx is done.
func (r *Registry) Examine(ctx context.Context, active *core.Activation, node string, facts []byte) (core.CheckReport, bool) {
	r.mu.Lock()
	s := r.slots[slotKey{core.PluginCheck, active.Name}]
	if s != nil && s.failure != nil && s.failure.index == active.Index {
		defer r.mu.Unlock()
		return core.CheckReport{Check: active.Name, Index: active.Index, Fault: s.failure.err.Error(), At: time.Now()}, true
	}
	if s == nil || s.guest == nil || s.activation.Index != active.Index {
		r.mu.Unlock()
		return core.CheckReport{}, false
	}
	check, done := s.guest.plugin, r.acquire(s.guest)
	r.mu.Unlock()
	defer done()
	began := time.Now()
	request := abi.CheckRequest{Node: node, Now: began.UnixMilli(), Data: r.Data(check)}
	if err := json.Unmarshal(facts, &request.Facts); err != nil {
		return core.CheckReport{Check: active.Name, Index: active.Index, Fault: "invalid node facts from the agent: " + err.Error(), At: began}, true
	}
	if known := r.config.View().Node(node); known != nil {
		request.Facts.Labels = known.Labels // older agents do not send them
	}
	found, err := check.Check(ctx, &request)
	return found.Report(active, began), err == nil
}
