package plugin

import (
	_ "embed" // the released versions
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
)

// releasedPlugins has a line "RELEASE KIND/NAME VERSION DIGEST" for each shipped plugin of each release, oldest first.
// TestShippedVersionsChangeWithTheirSource writes it.
//
//go:embed released.txt
var releasedPlugins string

// versionIn returns the version that a shipped plugin's main.go declares.
func versionIn(main []byte) string {
	if match := regexp.MustCompile(`\bVersion: +"([^"]+)"`).FindSubmatch(main); match != nil {
		return string(match[1])
	}
	return ""
}

var shippedVersions = sync.OnceValue(func() map[string]string {
	versions := map[string]string{}
	for name, dir := range shippedPackages() {
		versions[name] = versionIn(shippedSources()[path.Join(dir, "main.go")])
	}
	return versions
})

// ShippedVersion returns the version of a shipped plugin without building it, or "" for an unknown name.
func ShippedVersion(name string) string { return shippedVersions()[name] }

// Outdated reports whether an earlier release shipped this version of a plugin, and this one ships another. An empty
// kind matches any.
func Outdated(kind core.PluginKind, ref core.PluginRef) bool {
	if !strings.Contains(releasedPlugins, string(kind)+"/"+ref.Name+" "+ref.Version+" ") {
		return false
	}
	current := ShippedVersion(ref.Name)
	return current != "" && current != ref.Version
}
