package reconfigure

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/sharedconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// maxLacking bounds the groups of machines in one error.
const maxLacking = 5

// sharing is what a reconfiguration does to the shared settings.
type sharing struct {
	present  core.SharedSettings
	findings []*wire.SettingsFinding // about that version
	next     string                  // the text with the file's imported block
	shadowed []string                // the file's keys that the rest of that text overrides
}

func (s *sharing) isUsed() bool { return s.present.Version > 0 }

// plan prepares the next text. It takes nothing from the state but the present text, which no admin can change.
func (s *sharing) plan(result *slurmimport.Result) error {
	if !s.isUsed() {
		return nil
	}
	present, err := config.ParseShared(sharedconf.SourceName, []byte(s.present.Text))
	if err != nil {
		return core.Errorf(core.Conflict, "this controller cannot read the shared settings:\n%v", err)
	}
	files := map[string][]byte{}
	for _, file := range result.Files {
		files[file.Name] = file.Contents
	}
	source := present.For(config.ControllerDaemon, "")
	if source.Sets(sharedconf.SlurmConfKey) && !present.SiteFor(config.ControllerDaemon, "").Sets(sharedconf.SlurmConfKey) {
		kept := fmt.Sprintf("\nreconfigure { slurm_conf = %s }\n", source.Setting(sharedconf.SlurmConfKey).Value)
		files[slurmimport.ControllerFile] = slices.Concat(files[slurmimport.ControllerFile], []byte(kept))
	}
	imported, err := sharedconf.ReadImport(files)
	if err != nil {
		return err
	}
	if s.next, err = imported.Replace(s.present.Text); err != nil {
		return err
	}
	if err := sharedconf.Check(sharedconf.SourceName, s.next); err != nil {
		return core.Errorf(core.Invalid, "with this file, the shared settings would be invalid:\n%v", err)
	}
	if len(s.next) > core.MaxSharedSettingsBytes {
		return core.Refuse(core.Invalid, "settings_too_large", len(s.next), core.MaxSharedSettingsBytes)
	}
	s.shadowed = imported.Shadowed(present)
	return nil
}

// try refuses a next text that a running daemon would refuse, so that the specification does not change alone.
func (s *sharing) try(ctx context.Context, cluster *client.Client) error {
	if !s.isUsed() || s.next == s.present.Text {
		return nil
	}
	findings, err := cluster.TrySettings(ctx, s.next)
	if err != nil || len(findings) == 0 {
		return err
	}
	var lacking []string
	for _, finding := range findings[:min(len(findings), maxLacking)] {
		lacking = append(lacking, finding.GetText())
	}
	return core.Errorf(core.Invalid, "%s: install the files, or drain a node that cannot have them, and repeat", strings.Join(lacking, "; "))
}

// publish stores the next text if it is new, and returns notes. The controllers restart only seconds later.
func (s *sharing) publish(ctx context.Context, cluster *client.Client) (notes []string, _ error) {
	if len(s.shadowed) > 0 {
		notes = append(notes, fmt.Sprintf(`not applied: the shared settings set %s outside of their imported block; see "rowel config export"`,
			strings.Join(s.shadowed, ", ")))
	}
	if !s.isUsed() || s.next == s.present.Text {
		for _, finding := range s.findings {
			if finding.GetKind() == core.SettingsFailed {
				notes = append(notes, "not applied: "+finding.GetText())
			}
		}
		return notes, nil
	}
	if err := cluster.PublishSettings(ctx, s.present.Version, s.next); err != nil {
		return nil, err
	}
	return append(notes, fmt.Sprintf(`the daemons now apply version %d of the shared settings, and jobs keep running; `+
		`"rowel status" names any that cannot`, s.present.Version+1)), nil
}

// leavesOut reports whether a key that slurm.conf changes stays as it is.
func (s *sharing) leavesOut(key string) bool { return !s.isUsed() || !sharedconf.IsImported(key) }
