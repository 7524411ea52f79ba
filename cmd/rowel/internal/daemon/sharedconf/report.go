package sharedconf

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// Report returns what the leader is told. The caller must not change it.
func (f *Follower) Report() *wire.SettingsReport { return f.report.Load() }

func (f *Follower) publishReport() {
	r := &wire.SettingsReport{Pending: f.isPending(), Resized: f.resized}
	for _, file := range f.missing {
		r.Missing = append(r.Missing, wire.ValidText(file))
	}
	if f.newest != nil {
		r.Seen = f.newest.ID
	}
	if running := f.running.Load(); running != nil {
		r.Running, r.Digest = running.Number, Digest(running.Text)
	}
	if f.stored.Refused != nil {
		r.Failure = wire.ValidText(f.stored.Refused.Reason)
	}
	if shared, err := f.newest.parse(); err == nil { // otherwise the failure says so
		r.Overrides, r.Own = localKeys(f.local, shared, f.daemon)
	}
	f.report.Store(r)
}

// Digest identifies a document, apart from the white space around it.
func Digest(text string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.TrimSpace(text))))
}

// localKeys returns the shared keys that a file overrides, and for a controller digests of those that only the file has.
func localKeys(local *config.Config, shared *config.Shared, daemon config.Daemon) (overrides []string, own map[string]string) {
	given, own := shared.For(daemon, local.Name), map[string]string{}
	for _, key := range local.Shareable(daemon) {
		switch {
		case local.HasSameValue(given, key):
		case given.Sets(key):
			overrides = append(overrides, key)
		case daemon == config.ControllerDaemon:
			own[key] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(local.Setting(key).Value)))
		}
	}
	return overrides, own
}
