package container

import (
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// Shell commands for the container's root, "$0".
const (
	// The job's containers may share a root, and ldconfig fails beside another. Some file systems cannot lock.
	runHook = `export PATH="${PATH:+$PATH:}/usr/bin:/bin"; exec 9<"$0"; flock 9 2>/dev/null
		output=$("$@" 2>&1 9<&-) || { printf 'rowel: CDI hook failed: %s\n' "$output" >&2; exit 1; }`
	remountReadOnly = `PATH=/usr/bin:/bin exec mount -n -o remount,bind,ro "$0"`
)

// wrapHooks runs the hooks that prepare the container's root one at a time, with their errors in a log.
func wrapHooks(spec *specs.Spec, log string) {
	if spec.Hooks == nil {
		return
	}
	hooks := *spec.Hooks
	spec.Hooks, hooks.CreateContainer = &hooks, slices.Clone(hooks.CreateContainer)
	wrapper := []string{"sh", "-c", runHook, spec.Root.Path}
	for i := range hooks.CreateContainer {
		hook := &hooks.CreateContainer[i]
		hook.Path, hook.Args = "/bin/sh", slices.Concat(wrapper, []string{hook.Path}, hook.Args[min(1, len(hook.Args)):])
	}
	if spec.Root.Readonly { // crun would make it so before it runs the hooks
		remount := specs.Hook{Path: "/bin/sh", Args: []string{"sh", "-c", remountReadOnly, spec.Root.Path}}
		spec.Root.Readonly, hooks.CreateContainer = false, append(hooks.CreateContainer, remount)
	}
	spec.Annotations = map[string]string{"run.oci.hooks.stderr": log} // crun discards them otherwise
}

// hookDirs returns the directories of the container in which NVIDIA's hooks create files.
func hookDirs(hooks *specs.Hooks) []string {
	dirs := []string{"/etc/ld.so.conf.d", "/etc/nvidia/nvidia-application-profiles-rc.d", "/run/nvidia-ctk-hook", "/var/run"}
	for _, hook := range hooks.CreateContainer {
		for i, argument := range hook.Args {
			if i > 0 && hook.Args[i-1] == "--folder" { // ldconfig links libraries there
				dirs = append(dirs, argument)
			}
		}
	}
	return dirs
}

// hookLinks returns the symbolic links that hooks are told to create, as TARGET::LINK.
func hookLinks(hooks *specs.Hooks) (links []string) {
	for _, hook := range hooks.CreateContainer {
		for _, argument := range hook.Args {
			if _, link, found := strings.Cut(argument, "::/"); found {
				links = append(links, "/"+link)
			}
		}
	}
	return links
}
