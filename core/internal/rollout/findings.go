package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// maxDetail bounds what a daemon says in one warning.
const maxDetail = 400

// Machine is a daemon that the cluster knows.
type Machine struct {
	Daemon
	IsUp bool // it is connected, so it would have reported if it followed the shared settings

	// MayHaveThem is set for a node that has connected since the newest version, or that is off on purpose.
	MayHaveThem bool
}

// difference is what the machines of one finding have in common.
type difference struct {
	kind         string
	isController bool
	detail       string
}

// Findings groups the machines that differ from the settings. members are the controllers.
func (t *Table) Findings(settings core.SharedSettings, machines []Machine, members []*wire.MemberStatus) []*wire.SettingsFinding {
	t.mu.Lock()
	defer t.mu.Unlock()
	hosts := groups{}
	if settings.Version == 0 {
		for daemon := range t.reports {
			if r := t.fresh(daemon); r.GetRunning() > 0 {
				hosts.add(daemon, core.SettingsLost, r.GetDigest())
			}
		}
		return hosts.findings(0)
	}
	for _, m := range machines {
		for kind, detail := range t.differencesOf(m, settings.ID, members) {
			hosts.add(m.Daemon, kind, detail)
		}
	}
	return hosts.findings(settings.Version)
}

// Lacking groups the daemons by the files that they cannot use. It leaves out those that lack none.
func Lacking(files map[Daemon]string) []*wire.SettingsFinding {
	hosts := groups{}
	for daemon, missing := range files {
		if missing != "" {
			hosts.add(daemon, core.SettingsMissing, missing)
		}
	}
	return hosts.findings(0)
}

// groups has the names of the machines with each difference.
type groups map[difference][]string

func (g groups) add(daemon Daemon, kind, detail string) {
	d := difference{kind: kind, isController: daemon.IsController, detail: fmt.Sprintf("%.*s", maxDetail, detail)}
	g[d] = append(g[d], daemon.Name)
}

func (g groups) findings(version uint64) []*wire.SettingsFinding {
	var findings []*wire.SettingsFinding
	for d, names := range g {
		list := core.FoldHosts(slices.SortedFunc(slices.Values(names), core.CompareHosts))
		finding := &wire.SettingsFinding{Kind: d.kind, Hosts: list, Text: d.sentence(list, version)}
		if d.kind == core.SettingsLost {
			finding.Digest = d.detail
		}
		findings = append(findings, finding)
	}
	slices.SortFunc(findings, func(a, b *wire.SettingsFinding) int {
		return cmp.Or(strings.Compare(a.GetKind(), b.GetKind()), strings.Compare(a.GetText(), b.GetText()))
	})
	return findings
}

// differencesOf returns a detail for each kind of finding about a machine. It requires mu.
func (t *Table) differencesOf(m Machine, id string, members []*wire.MemberStatus) map[string]string {
	r, last := t.fresh(m.Daemon), t.reports[m.Daemon].SettingsReport
	switch {
	case r == nil && m.IsUp:
		return map[string]string{core.SettingsUnfollowed: ""}
	case r == nil && (m.MayHaveThem || (last.GetSeen() == id && !last.GetPending())):
		return nil
	case r == nil, r.GetSeen() != id && !m.IsUp:
		return map[string]string{core.SettingsSilent: ""}
	}
	found := map[string]string{}
	switch {
	case r.GetSeen() != id:
		found[core.SettingsPending] = ""
	case r.GetFailure() != "":
		found[core.SettingsFailed] = r.GetFailure()
	case r.GetPending() && m.IsController && len(neededForQuorum(m.Name, members)) > 0:
		found[core.SettingsBlocked] = core.FoldHosts(neededForQuorum(m.Name, members))
	case r.GetPending():
		found[core.SettingsPending] = ""
	}
	lists := map[string][]string{core.SettingsOverride: r.GetOverrides(), core.SettingsMissing: r.GetMissing()}
	if m.IsController {
		lists[core.SettingsOwn] = t.keysThatOthersLack(r, members)
	}
	for kind, list := range lists {
		if len(list) > 0 {
			found[kind] = strings.Join(list, ", ")
		}
	}
	return found
}

// keysThatOthersLack returns a controller's own keys that have another value on some controller. It requires mu.
func (t *Table) keysThatOthersLack(r *wire.SettingsReport, members []*wire.MemberStatus) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.GetOwn())), func(key string) bool {
		return !slices.ContainsFunc(members, func(m *wire.MemberStatus) bool {
			other := t.fresh(Daemon{Name: m.GetName(), IsController: true})
			return other != nil && other.GetOwn()[key] != r.GetOwn()[key]
		})
	})
}

func (d difference) sentence(hosts string, version uint64) string {
	daemons := fmt.Sprintf("the agent on %.*s", core.MaxNameBytes, hosts)
	if d.isController {
		daemons = "the controller on " + hosts
	}
	switch d.kind {
	case core.SettingsPending:
		return fmt.Sprintf("%s has not applied version %d of the shared settings yet", daemons, version)
	case core.SettingsBlocked:
		return fmt.Sprintf("%s waits with version %d of the shared settings, because a restart would lose the quorum without %s: "+
			"repair or remove that controller, or restart this one yourself", daemons, version, d.detail)
	case core.SettingsFailed:
		return fmt.Sprintf(`%s cannot apply version %d of the shared settings: %s; repair that, or run "rowel config rollback"`,
			daemons, version, d.detail)
	case core.SettingsSilent:
		return fmt.Sprintf("%s has not confirmed version %d of the shared settings: it is off, or does not follow them", daemons, version)
	case core.SettingsUnfollowed:
		return fmt.Sprintf(`%s does not follow the shared settings: run "rowel config adopt" there`, daemons)
	case core.SettingsLost:
		return daemons + " runs shared settings that the cluster has lost: " +
			`first apply the unchanged text from shared-settings.json in its spool directory, as docs/shared-settings.md describes`
	case core.SettingsOverride:
		return fmt.Sprintf("%s overrides shared settings in its config.hcl: %s; delete these keys there, and restart it", daemons, d.detail)
	case core.SettingsOwn:
		return fmt.Sprintf(`%s has settings in its config.hcl that differ on other controllers: %s; share them with "rowel config adopt" there`,
			daemons, d.detail)
	}
	return fmt.Sprintf("%s cannot use files that the shared settings name: %s", daemons, d.detail)
}
