package plugin

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin/internal/guestbuild"
	"github.com/rowelhq/rowel/plugins"
	"github.com/rowelhq/rowel/sdk"
)

// DefaultPolicy is the name of the shipped policy that a controller starts with and falls back to.
const DefaultPolicy = "backfill"

// Shipped provides the plugins that come with Rowel, by name. The zero value is ready to use.
type Shipped struct {
	// FallbackDir caches built modules if the user's cache directory cannot. The last resort is below os.TempDir.
	FallbackDir string
}

// ShippedNames returns the sorted names of the shipped plugins.
func ShippedNames() []string { return slices.Sorted(maps.Keys(shippedPackages())) }

// ShippedOutline returns a shipped plugin's name, version, kind and schema.json, without building it. A policy that is
// composed of parts has no schema.json.
func ShippedOutline(name string) core.Plugin {
	dir, shipped := shippedPackages()[name]
	if !shipped {
		return core.Plugin{}
	}
	return core.Plugin{
		Name:         name,
		Version:      ShippedVersion(name),
		Kind:         core.PluginKind(path.Base(path.Dir(dir))),
		ConfigSchema: string(shippedSources()[path.Join(dir, "schema.json")]),
	}
}

// Module returns a shipped plugin's module: prebuilt, cached, or else compiled from the embedded sources with the Go on
// PATH, which can take a minute. The error is NotFound for an unknown name and Unavailable for a failed build.
func (s Shipped) Module(ctx context.Context, name string) ([]byte, error) {
	pkg, ok := shippedPackages()[name]
	if !ok {
		return nil, core.Errorf(core.NotFound, "unknown plugin %.80q: the shipped plugins are %s",
			name, strings.Join(ShippedNames(), ", "))
	}
	if module := prebuilt(name); module != nil {
		return module, nil
	}
	module, err := s.builder().Build(ctx, pkg)
	if err != nil {
		return nil, core.Errorf(core.Unavailable, "build the shipped plugin %s: %w", name, err)
	}
	return module, nil
}

// Cached is like Module, but returns nil instead of compiling.
func (s Shipped) Cached(ctx context.Context, name string) []byte {
	pkg, ok := shippedPackages()[name]
	if !ok {
		return nil
	}
	if module := prebuilt(name); module != nil {
		return module
	}
	return s.builder().Cached(ctx, pkg)
}

func (s Shipped) builder() guestbuild.Builder {
	var dirs []string
	if user, err := os.UserCacheDir(); err == nil {
		dirs = append(dirs, filepath.Join(user, "rowel", "modules"))
	}
	if s.FallbackDir != "" {
		dirs = append(dirs, s.FallbackDir)
	}
	dirs = append(dirs, filepath.Join(os.TempDir(), fmt.Sprintf("rowel-modules-%d", os.Geteuid())))
	return guestbuild.Builder{Files: shippedSources(), CacheDirs: dirs}
}

// shippedPackages maps the name of each shipped plugin to its directory in shippedSources.
func shippedPackages() map[string]string {
	mains, _ := fs.Glob(plugins.Source, "*/*/main.go") // the pattern is well formed
	packages := map[string]string{}
	for _, main := range mains {
		packages[path.Base(path.Dir(main))] = path.Join("plugins", path.Dir(main))
	}
	return packages
}

// shippedSources returns a Go module of the SDK and the shipped plugins, laid out as in the repository.
var shippedSources = sync.OnceValue(func() map[string][]byte {
	files := map[string][]byte{}
	for dir, tree := range map[string]fs.FS{"sdk": sdk.Source, "plugins": plugins.Source} {
		err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && !strings.HasSuffix(name, "_test.go") {
				files[path.Join(dir, name)], err = fs.ReadFile(tree, name)
			}
			return err
		})
		if err != nil {
			panic(err) // embedded files are always readable
		}
	}
	// Under their real names these files would make plugins/ a separate module, which the module zip leaves out.
	files["go.mod"] = files["plugins/guest.mod"]
	files["go.sum"] = files["plugins/guest.sum"]
	return files
})
