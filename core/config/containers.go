package config

import (
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Containers says where a node gets container images, and how it runs them.
type Containers struct {
	CacheDir   string            `hcl:"cache_dir"`  // empty: each user's own cache directory
	CacheSize  Size              `hcl:"cache_size"` // per user; 0: unlimited
	ImageDirs  []string          `hcl:"image_dirs"`
	Registries []string          `hcl:"registries"` // permitted; nil: all
	Mirrors    map[string]string `hcl:"mirrors"`    // by registry
	CAFiles    []string          `hcl:"ca_files"`

	StallTimeout time.Duration `hcl:"stall_timeout"` // of a registry that sends nothing

	RemapRoot  *bool    `hcl:"remap_root"` // nil: only under runc
	Writable   *bool    `hcl:"writable"`   // nil: unless the image is a directory
	MountHome  bool     `hcl:"mount_home"`
	Entrypoint bool     `hcl:"entrypoint"`
	Unshare    []string `hcl:"unshare"`
	RootHome   bool     `hcl:"root_home"`
	DropLocale bool     `hcl:"drop_locale"`
	Scope      string   `hcl:"scope"`
	DataDir    string   `hcl:"data_dir"`
}

func (k *checker) containers() {
	c := k.Containers
	if c.CacheDir != "" {
		k.absolute("containers.cache_dir", c.CacheDir)
	}
	if c.CacheSize != 0 {
		k.between("containers.cache_size", c.CacheSize, MiB, 1<<50)
	}
	k.atLeast("containers.stall_timeout", c.StallTimeout, time.Second)
	if c.Scope != "job" && c.Scope != "global" {
		k.addf("containers.scope", `%.80q must be "job" or "global"`, c.Scope)
	}
	for _, namespace := range c.Unshare {
		if namespace != "net" && namespace != "ipc" && namespace != "uts" {
			k.addf("containers.unshare", `%.80q must be "net", "ipc" or "uts"`, namespace)
		}
	}
	k.absolute("containers.data_dir", c.DataDir)
	k.absolute("containers.image_dirs", c.ImageDirs...)
	k.absolute("containers.ca_files", c.CAFiles...)
	for _, registry := range c.Registries {
		if !isRegistry(strings.TrimPrefix(registry, "*.")) {
			k.addf("containers.registries", `%.80q must be HOST[:PORT][/NAMESPACE] or *.DOMAIN, such as "nvcr.io/nvidia"`, registry)
		}
	}
	for _, registry := range slices.Sorted(maps.Keys(c.Mirrors)) {
		if !isRegistry(registry) || strings.Contains(registry, "/") {
			k.addf("containers.mirrors", `key %.80q must be a registry's HOST[:PORT], such as "docker.io"`, registry)
		} else if !isRegistry(c.Mirrors[registry]) { // not printed: it may contain a password
			k.addf("containers.mirrors", "the mirror of %.80q must be HOST[:PORT][/NAMESPACE], without a scheme or a user", registry)
		}
	}
}

func (k *checker) absolute(key string, paths ...string) {
	for _, path := range paths {
		if !filepath.IsAbs(path) {
			k.addf(key, "%.80q is not an absolute path", path)
		}
	}
}

// isRegistry reports whether a text is HOST[:PORT][/NAMESPACE].
func isRegistry(text string) bool {
	u, err := url.Parse("https://" + text)
	return err == nil && u.Hostname() != "" && u.Host+u.Path == text && !strings.ContainsAny(text, "* ") &&
		!slices.Contains(strings.Split(text, "/"), "")
}
