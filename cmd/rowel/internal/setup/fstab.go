package setup

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"
)

// networkMounts returns the mount points of the network file systems that an fstab mounts at boot.
func networkMounts(fstab string) (dirs []string) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\134`, `\`)
	for line := range strings.Lines(fstab) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		var options []string
		if len(fields) > 3 {
			options = strings.Split(fields[3], ",")
		}
		dir := path.Clean(unescape.Replace(fields[1]))
		remote := isNetworkType(fields[2]) || slices.Contains(options, "_netdev")
		// An automount is tried again at each access.
		atBoot := !slices.Contains(options, "noauto") && !slices.Contains(options, "x-systemd.automount")
		belowRoot := path.IsAbs(dir) && dir != "/"
		if remote && atBoot && belowRoot && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func isNetworkType(kind string) bool {
	switch strings.TrimPrefix(kind, "fuse.") {
	case "afs", "beegfs", "ceph", "cifs", "cvmfs", "daos", "efs", "gfs2", "glusterfs", "gpfs", "lustre", "nfs", "nfs4",
		"ocfs2", "orangefs", "panfs", "pvfs2", "smb3", "sshfs", "wekafs":
		return true
	}
	return false
}

// requiresMount reports whether a unit cannot start unless a directory is mounted.
func requiresMount(u UnitProperties, dir string) bool {
	isWithin := func(required string) bool { return required == dir || strings.HasPrefix(required, dir+"/") }
	requiredUnits := slices.Concat(u.list("Requires"), u.list("Requisite"), u.list("BindsTo"))
	return slices.ContainsFunc(u.list("RequiresMountsFor"), isWithin) ||
		slices.Contains(requiredUnits, unit.UnitNamePathEscape(dir)+".mount")
}

// quoteForUnit returns a path as one word of a list in a unit file.
func quoteForUnit(dir string) string {
	dir = strings.ReplaceAll(dir, "%", "%%")
	if strings.ContainsAny(dir, " \t\\\"'") {
		return strconv.Quote(dir)
	}
	return dir
}
