package reconfigure

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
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

	restartsControllers bool // that text changes their keys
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
	next, _ := config.ParseShared(sharedconf.SourceName, []byte(s.next)) // it was just checked
	s.restartsControllers = len(source.Changes(next.For(config.ControllerDaemon, ""))) > 0
	s.shadowed = imported.Shadowed(present)
	return nil
}

// reaches reports whether a controller gets the next text, which has all commands of an import.
func (s *sharing) reaches(controller string) bool {
	return s.isUsed() && !slices.ContainsFunc(s.findings, func(f *wire.SettingsFinding) bool {
		hosts, _ := core.ExpandHosts(f.GetHosts()) // FoldHosts has made the list
		return f.GetKind() == core.SettingsUnfollowed && slices.Contains(hosts, controller)
	})
}

// try refuses a next text that a daemon would refuse, so that the specification does not change alone. Controllers that are
// away cannot be asked, and keep the others from restarting.
func (s *sharing) try(ctx context.Context, cluster *client.Client, away []*wire.SlurmConfCopy) error {
	if !s.isUsed() {
		return nil
	}
	if s.restartsControllers && len(away) > 0 {
		return core.Errorf(core.Conflict, "the file changes settings of the controllers, and %s is unreachable: "+
			"repeat once it runs again, or is removed",
			namesOf(away))
	}
	findings, err := cluster.TrySettings(ctx, s.next)
	if err != nil || len(findings) == 0 {
		return err
	}
	var lacking []string
	for _, finding := range findings[:min(len(findings), maxLacking)] {
		lacking = append(lacking, finding.GetText())
	}
	return core.Errorf(core.Invalid, "%s: install the files, and repeat; a node that is drained is not asked", strings.Join(lacking, "; "))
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
