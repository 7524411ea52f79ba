package config

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// maxIMEXChannels is the number of a device's minor numbers.
const maxIMEXChannels = 1 << 20

// PrivateDir is an entry of agent.private_dirs.
type PrivateDir struct {
	Path                  string
	Tmpfs                 bool
	Size                  string // of a tmpfs, as mount takes it; empty: its default
	NoExec, NoSUID, NoDev bool
}

// ParsePrivateDir parses PATH or PATH:OPTION,... /dev/shm is always a tmpfs.
func ParsePrivateDir(entry string) (PrivateDir, error) {
	path, options, _ := strings.Cut(entry, ":")
	dir := PrivateDir{Path: filepath.Clean(path)}
	if !filepath.IsAbs(path) || dir.Path == "/" || strings.ContainsRune(path, 0) {
		return dir, fmt.Errorf("%.80q is not an absolute path below /", path)
	}
	dir.Tmpfs = dir.Path == "/dev/shm"
	switches := map[string]*bool{"tmpfs": &dir.Tmpfs, "noexec": &dir.NoExec, "nosuid": &dir.NoSUID, "nodev": &dir.NoDev}
	for option := range strings.FieldsFuncSeq(options, func(r rune) bool { return r == ',' }) {
		if on := switches[option]; on != nil {
			*on = true
			continue
		}
		if isSize, _ := regexp.MatchString(`^size=[1-9][0-9]{0,17}[kKmMgGtT%]?$`, option); !isSize {
			return dir, fmt.Errorf("invalid option %.40q of %.80s: use tmpfs, noexec, nosuid, nodev, or a size such as "+
				"size=8g or size=25%%", option, dir.Path)
		}
		dir.Size = strings.TrimPrefix(option, "size=")
	}
	if dir.Size != "" && !dir.Tmpfs {
		return dir, fmt.Errorf("%.80s has a size, which requires the option tmpfs", dir.Path)
	}
	return dir, nil
}

func isBelow(path, dir string) bool { return strings.HasPrefix(filepath.Clean(path), dir+"/") }

func (k *checker) mounts() {
	var dirs []string
	for _, entry := range k.Agent.PrivateDirs {
		dir, err := ParsePrivateDir(entry)
		if err != nil {
			k.addf("agent.private_dirs", "%v", err)
			return
		}
		for _, other := range dirs {
			if dir.Path == other || isBelow(dir.Path, other) || isBelow(other, dir.Path) {
				k.addf("agent.private_dirs", "%.80s and %.80s overlap: remove one", other, dir.Path)
			}
		}
		dirs = append(dirs, dir.Path)
	}
	if base := k.Agent.PrivateBaseDir; base != "" && !filepath.IsAbs(base) {
		k.addf("agent.private_base_dir", "%.80q is not an absolute path", base)
	} else if base != "" && dirs == nil {
		k.addf("agent.private_base_dir", "has no effect without agent.private_dirs")
	}
	for _, path := range k.Agent.PrivateKeep {
		hidden := false
		for _, dir := range dirs {
			hidden = hidden || isBelow(path, dir)
		}
		if !hidden {
			k.addf("agent.private_keep", "%.80q is not below a directory of agent.private_dirs", path)
		}
	}
	if count := k.Agent.IMEXChannels; count < 0 || count == 1 || count > maxIMEXChannels {
		k.addf("agent.imex_channels", "must be from 2 to %d, or 0 for none, not %d", maxIMEXChannels, count)
	}
}
