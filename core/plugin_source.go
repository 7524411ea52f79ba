package core

import (
	"slices"
	"strings"
)

// maxPluginSourceBytes bounds PluginUse.Source.
const maxPluginSourceBytes = 2048

// NormalizeSHA256 returns a checksum in lower case and without the prefix "sha256:".
func NormalizeSHA256(text string) string { return strings.TrimPrefix(strings.ToLower(text), "sha256:") }

func isSHA256(text string) bool {
	return len(text) == 64 && strings.Trim(text, "0123456789abcdef") == ""
}

// PinsItself reports whether a plugin's source is an OCI reference with the digest of a manifest.
func PinsItself(source string) bool {
	_, digest, _ := strings.Cut(source, "@sha256:")
	return strings.HasPrefix(source, "oci://") && isSHA256(digest)
}

// IsScript reports whether the source is a Lua file. A client replaces that by a version and a configuration.
func (u *PluginUse) IsScript() bool {
	return strings.HasSuffix(u.Source, ".lua") && !strings.Contains(u.Source, "://")
}

// checkPluginSource leaves the syntax of URLs to the client: the parsers' results can differ between builds.
func (c *specChecker) checkPluginSource(at string, p *PluginUse) {
	scheme, rest, remote := strings.Cut(p.Source, "://")
	authority, _, _ := strings.Cut(rest, "/")
	switch {
	case len(p.Source) > maxPluginSourceBytes, strings.ContainsFunc(p.Source, func(r rune) bool { return r < ' ' }),
		remote && (authority == "" || !slices.Contains([]string{"https", "http", "oci"}, scheme)):
		c.add(at+".source", "spec_plugin_source_invalid", maxPluginSourceBytes)
	case strings.Contains(authority, "@"):
		c.add(at+".source", "spec_plugin_source_secret")
	case p.IsScript():
		if p.Version != "" || p.SHA256 != "" {
			c.add(at+".source", "spec_plugin_script_pinned")
		}
	case p.Source != "" && p.SHA256 == "" && !PinsItself(p.Source):
		c.add(at+".source", "spec_plugin_source_unpinned")
	}
	if p.SHA256 != "" && !isSHA256(p.SHA256) {
		c.add(at+".sha256", "spec_plugin_sha256_invalid", p.SHA256)
	}
}
