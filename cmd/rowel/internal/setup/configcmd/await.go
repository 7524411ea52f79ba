package configcmd

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

func hasKind(findings []*wire.SettingsFinding, kinds ...string) bool {
	return slices.ContainsFunc(findings, func(f *wire.SettingsFinding) bool { return slices.Contains(kinds, f.GetKind()) })
}

// silencePatience is how long a daemon may be silent, or a controller be missed, while daemons restart. It exceeds the
// time in which every daemon reports to a new leader.
const silencePatience = 20 * time.Second

// awaitDaemons returns the findings once no daemon is about to apply the newest version, or else the last ones in time.
func awaitDaemons(
	ctx context.Context, cluster *client.Client, limit time.Duration, restarted restartedHosts,
) ([]*wire.SettingsFinding, error) {
	deadline, lastProgress := time.Now().Add(limit), time.Now()
	for {
		_, findings, err := cluster.SharedSettings(ctx, false)
		if err != nil && (core.KindOf(err) == core.Denied || errors.Is(err, context.Canceled)) {
			return nil, err
		}
		restarted.note(findings)
		if err != nil || hasKind(findings, core.SettingsPending) { // the controller that it asks restarts too
			lastProgress = time.Now()
		}
		mayBeRestarting := hasKind(findings, core.SettingsSilent, core.SettingsBlocked) && time.Since(lastProgress) < silencePatience
		isOver := err == nil && !hasKind(findings, core.SettingsPending) && !mayBeRestarting
		if isOver || time.Now().After(deadline) {
			return findings, err
		}
		time.Sleep(250 * time.Millisecond)
	}
}

// restartedHosts has the machines that were running, and about to apply the version.
type restartedHosts map[string]bool

func (r restartedHosts) note(findings []*wire.SettingsFinding) {
	for _, name := range hostsOf(findings, core.SettingsPending) {
		r[name] = true
	}
}

// hasSilent reports whether one of them has not come back.
func (r restartedHosts) hasSilent(findings []*wire.SettingsFinding) bool {
	return slices.ContainsFunc(hostsOf(findings, core.SettingsSilent), func(name string) bool { return r[name] })
}

func hostsOf(findings []*wire.SettingsFinding, kind string) (hosts []string) {
	for _, f := range findings {
		if f.GetKind() == kind {
			names, _ := core.ExpandHosts(f.GetHosts()) // FoldHosts has made the list
			hosts = append(hosts, names...)
		}
	}
	return hosts
}
