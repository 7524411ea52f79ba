package slurmimport

import (
	"slices"

	"github.com/rowelhq/rowel/core"
)

func (im *importer) convertScrontab() {
	if options := split(lower(im.take(im.global, "scronparameters"))); slices.Contains(options, "enable") {
		im.use(core.PluginUse{Name: "scrontab", Version: scrontabVersion, Grants: []string{"action:hold", "action:requeue_finished", "action:update"}},
			map[string]bool{"explicit_scancel": slices.Contains(options, "explicit_scancel")})
	}
}
