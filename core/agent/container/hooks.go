package container

import (
	"os"
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// Shell commands around a hook, "$@", for the container's root, "$0".
const (
	// A job's tasks share an unpacked image, and ldconfig fails beside another. Some file systems cannot lock.
	runHook = `export PATH="${PATH:+$PATH:}/usr/bin:/bin"; exec 9<"$0"; flock 9 2>/dev/null
		output=$("$@" 2>&1 9<&-) || { printf 'rowel: CDI hook failed: %s\n' "$output" >&2; exit 1; }`
	// pivot_root refuses a mount that was inherited from another user namespace.
	remountRoot = `mount -n --rbind "$0" "$0" && exec "$@"`
)

// wrapHooks makes the hooks that prepare the container's root work for an ordinary user. NVIDIA's create namespaces and
// mounts, which only the root of a user namespace can. If the container has no root, each hook gets a namespace that has
// one. The files that it writes there stay; its mounts do not.
func wrapHooks(spec *specs.Spec) {
	if spec.Hooks == nil {
		return
	}
	wrapper := []string{"sh", "-c", runHook, spec.Root.Path}
	if spec.Process.User.UID != 0 {
		wrapper = append(wrapper, "unshare", "--map-root-user", "--mount", "sh", "-c", remountRoot, spec.Root.Path)
	}
	for i := range spec.Hooks.CreateContainer {
		hook := &spec.Hooks.CreateContainer[i]
		hook.Path, hook.Args = "/bin/sh", slices.Concat(wrapper, []string{hook.Path}, hook.Args[min(1, len(hook.Args)):])
	}
	// crun discards the messages of hooks unless it gets a file for them, and fails if it cannot open that.
	const stderr = "/proc/self/fd/2"
	if file, err := os.OpenFile(stderr, os.O_WRONLY|os.O_APPEND, 0); err == nil && file.Close() == nil {
		spec.Annotations = map[string]string{"run.oci.hooks.stderr": stderr}
	}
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
