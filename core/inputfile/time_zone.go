package inputfile

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"strings"
)

// ZoneRuleOf returns the POSIX TZ rule of a time zone such as "Europe/Berlin", from this machine's database. It is
// empty for UTC. A name that the database lacks is returned as it is, because it may be a rule.
func ZoneRuleOf(name string) string {
	if name == "UTC" {
		return ""
	}
	for _, directory := range []string{os.Getenv("TZDIR"), "/usr/share/zoneinfo", "/usr/lib/zoneinfo", "/usr/share/lib/zoneinfo"} {
		if directory != "" && filepath.IsLocal(name) {
			if rule, found := ruleInFile(filepath.Join(directory, name)); found {
				return rule
			}
		}
	}
	return name
}

// LocalZoneRule is ZoneRuleOf the time zone in which this process shows times.
func LocalZoneRule() string {
	name, set := os.LookupEnv("TZ")
	name = strings.TrimPrefix(name, ":")
	if set && !filepath.IsAbs(name) {
		return ZoneRuleOf(name)
	}
	rule, _ := ruleInFile(cmp.Or(name, "/etc/localtime"))
	return rule
}

// ruleInFile returns the last line of a TZif file, which is its rule for the future.
func ruleInFile(path string) (rule string, found bool) {
	data, err := os.ReadFile(path)
	data, ends := bytes.CutSuffix(data, []byte("\n"))
	if err != nil || !ends || !bytes.HasPrefix(data, []byte("TZif")) {
		return "", false
	}
	rule = string(data[bytes.LastIndexByte(data, '\n')+1:])
	if rule == "UTC0" {
		return "", true
	}
	return rule, rule != ""
}
