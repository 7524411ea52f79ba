package setup

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// logindRemovesIPC reports whether RemoveIPC is on in logind's configuration, as it is by default.
func logindRemovesIPC(root fs.FS) bool {
	removes := true
	for _, name := range logindFiles(root) {
		text, _ := fs.ReadFile(root, name) // logind skips an unreadable file too
		if value, isSet := parseRemoveIPC(string(text)); isSet {
			removes = value
		}
	}
	return removes
}

// logindFiles returns logind.conf and its drop-ins, in the order in which logind applies them.
func logindFiles(root fs.FS) []string {
	var main []string
	dropIns := map[string]string{}
	// A file in a later directory hides those of the same name.
	for _, dir := range []string{"usr/lib/systemd", "usr/local/lib/systemd", "run/systemd", "etc/systemd"} {
		if _, err := fs.Stat(root, dir+"/logind.conf"); err == nil {
			main = []string{dir + "/logind.conf"}
		}
		names, _ := fs.Glob(root, dir+"/logind.conf.d/[^.]*.conf") // the pattern is valid
		for _, name := range names {
			dropIns[path.Base(name)] = name
		}
	}
	files := main
	for _, base := range slices.Sorted(maps.Keys(dropIns)) {
		files = append(files, dropIns[base])
	}
	return files
}

// parseRemoveIPC returns the last valid value of RemoveIPC in one of logind's files.
func parseRemoveIPC(text string) (removes, isSet bool) {
	var section string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") {
			section = line
		}
		key, value, _ := strings.Cut(line, "=")
		if section != "[Login]" || strings.TrimSpace(key) != "RemoveIPC" {
			continue
		}
		switch strings.ToLower(strings.TrimSpace(value)) {
		case "1", "yes", "y", "true", "t", "on":
			removes, isSet = true, true
		case "0", "no", "n", "false", "f", "off":
			removes, isSet = false, true
		}
	}
	return removes, isSet
}
