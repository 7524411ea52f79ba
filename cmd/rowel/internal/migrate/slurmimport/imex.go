package slurmimport

import (
	"strconv"
	"strings"
)

// defaultIMEXChannels is the default of both Slurm and NVIDIA's driver.
const defaultIMEXChannels = 2048

// convertIMEX converts switch/nvidia_imex. A rule reports the other switch plugins.
func (im *importer) convertIMEX() {
	if strings.TrimPrefix(lower(im.global["switchtype"]), "switch/") != "nvidia_imex" {
		return
	}
	plugin, parameters := im.take(im.global, "switchtype"), im.take(im.global, "switchparameters")
	im.daemons.imexChannels = defaultIMEXChannels
	for _, item := range split(lower(parameters)) {
		switch name, value, _ := strings.Cut(item, "="); name {
		case "imex_channel_count":
			count, err := strconv.ParseUint(value, 10, 20)
			if err != nil || count < 2 {
				im.invalid(parameters, "an imex_channel_count from 2 to 1048575")
				return
			}
			im.daemons.imexChannels = count
		case "imex_dev_major":
			im.note(Unneeded, parameters, "imex_dev_major: an agent reads the number from /proc/devices")
		case "(null)":
		default:
			im.note(Unsupported, parameters, "%s: Rowel has no equivalent", name)
		}
	}
	im.note(Restriction, plugin, "keep the service or prolog that starts nvidia-imex (docs/gpus.md). Adopted ssh sessions "+
		"require pam_namespace (docs/ssh.md)")
}
