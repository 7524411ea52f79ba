package containerenv

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// ParseSwitch reads a boolean as Pyxis and enroot write it.
func ParseSwitch(text string) (on, valid bool) {
	switch strings.ToLower(text) {
	case "1", "y", "yes", "t", "true":
		return true, true
	case "0", "n", "no", "f", "false":
		return false, true
	}
	return false, false
}

// ParseName reads NAME[:FLAG]. The flag is auto, create, exec or no_exec.
func ParseName(text string) (name, flag string, err error) {
	name, flag, _ = strings.Cut(text, ":")
	switch flag = cmp.Or(flag, "auto"); {
	case name == "" || len(name) > 200 || strings.Contains(name, "/") || name == "." || name == "..":
		return "", "", fmt.Errorf("invalid container name %.80q: use 1 to 200 bytes without a slash", name)
	case !inList("auto create exec no_exec", flag):
		return "", "", fmt.Errorf("invalid container name flag %.80q: use auto, create, exec or no_exec", flag)
	}
	return name, flag, nil
}

// ParseUnshare reads a comma-separated list of namespaces, and returns them sorted.
func ParseUnshare(list string) (namespaces []string, err error) {
	for _, name := range items(list, ',') {
		if !inList("net ipc uts", name) {
			return nil, fmt.Errorf("invalid namespace %.80q: use net, ipc or uts", name)
		}
		namespaces = append(namespaces, name)
	}
	slices.Sort(namespaces)
	return slices.Compact(namespaces), nil
}

// Mount is an entry of Mounts. Its source is a path, "tmpfs" or "umount".
type Mount struct {
	Source, Target string
	Flags          []string
}

// ParseMounts reads a comma-separated list of SRC[:DST[:FLAG+...]].
func ParseMounts(list string) (mounts []Mount, err error) {
	for _, entry := range items(list, ',') {
		parts := strings.SplitN(entry, ":", 3)
		m := Mount{Source: parts[0], Target: parts[min(1, len(parts)-1)]}
		if len(parts) == 3 {
			m.Flags = items(parts[2], '+')
		}
		if !isPath(m.Target) || !isPath(m.Source) && m.Source != "tmpfs" && m.Source != "umount" {
			return nil, fmt.Errorf("invalid container mount %.200q: use SRC[:DST[:FLAGS]] with paths that start with / or ./, "+
				"or tmpfs or umount as SRC", entry)
		}
		if !filepath.IsLocal("./"+m.Target) || filepath.Clean(m.Target) == "." {
			return nil, fmt.Errorf("invalid container mount %.200q: give a DST below the container's root, as in ../data:/data", entry)
		}
		for _, flag := range m.Flags {
			if !m.Accepts(flag) {
				return nil, fmt.Errorf("invalid flag %.80q of container mount %.200q: join flags such as ro, rw or rprivate with +",
					flag, entry)
			}
		}
		mounts = append(mounts, m)
	}
	return mounts, nil
}

// Accepts reports whether a flag is valid for the mount's source.
func (m Mount) Accepts(flag string) bool {
	key, _, hasValue := strings.Cut(flag, "=")
	return inList(`ro rw bind rbind private rprivate slave rslave shared rshared unbindable runbindable suid nosuid dev nodev
		exec noexec sync async dirsync atime noatime diratime nodiratime relatime norelatime strictatime nostrictatime
		defaults auto nofail silent loud x-create=auto x-create=dir x-create=file x-detach`, flag) ||
		m.Source == "tmpfs" && hasValue && inList("size mode nr_inodes nr_blocks huge", key)
}

func isPath(text string) bool { return strings.HasPrefix(text, "/") || strings.HasPrefix(text, ".") }

func inList(list, word string) bool { return slices.Contains(strings.Fields(list), word) }

func items(list string, separator rune) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == separator })
}
