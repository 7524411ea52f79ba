package container

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/term"

	"github.com/rowelhq/rowel/core/internal/localsock"
)

// specOf describes the container to its runtime. asked is the job's environment.
func specOf(i *image, argv []string, asked map[string]string, tmp string) (*specs.Spec, error) {
	inside := uint32(os.Getuid())
	group := uint32(os.Getgid())
	if asked[Root] == "1" {
		inside, group = 0, 0
	}
	mounts, err := mountsOf(asked, tmp)
	if err != nil {
		return nil, err
	}
	cwd := asked[Workdir]
	if cwd == "" {
		cwd = i.Workdir
	}
	if !filepath.IsAbs(cwd) {
		cwd = "/" + cwd
	}
	terminal := term.IsTerminal(int(os.Stdin.Fd()))
	return &specs.Spec{
		Version: "1.0.0",
		Root:    &specs.Root{Path: i.Root, Readonly: i.Shared},
		Process: &specs.Process{
			Terminal: terminal, Args: argv, Cwd: cwd, Env: environmentOf(i, asked), NoNewPrivileges: true,
			User: specs.User{UID: inside, GID: group},
		},
		Mounts: mounts,
		Linux: &specs.Linux{
			Namespaces:  []specs.LinuxNamespace{{Type: specs.UserNamespace}, {Type: specs.MountNamespace}},
			UIDMappings: []specs.LinuxIDMapping{{ContainerID: inside, HostID: uint32(os.Getuid()), Size: 1}},
			GIDMappings: []specs.LinuxIDMapping{{ContainerID: group, HostID: uint32(os.Getgid()), Size: 1}},
		},
	}, nil
}

// environmentOf puts the image's variables over the job's, but for those that are to be kept.
func environmentOf(i *image, asked map[string]string) []string {
	variables := maps.Clone(asked)
	kept := strings.Split(asked[Keep], ",")
	for _, variable := range i.Environment {
		name, value, _ := strings.Cut(variable, "=")
		if !slices.Contains(kept, name) {
			variables[name] = value
		}
	}
	for _, name := range []string{"TMPDIR", "SLURM_TMPDIR", "ROWEL_TMPDIR"} {
		variables[name] = "/tmp"
	}
	var list []string
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		list = append(list, name+"="+variables[name])
	}
	return list
}

// mountsOf returns what every container has of its node, and what was asked for.
func mountsOf(asked map[string]string, tmp string) ([]specs.Mount, error) {
	mounts := []specs.Mount{bind("/proc", "/proc"), bind("/sys", "/sys", "ro"), bind("/dev", "/dev"), bind(tmp, "/tmp")}
	if _, pmix := asked["PMIX_RANK"]; pmix { // its server names session directories by their paths on the node
		mounts = append(mounts, bind(tmp, tmp))
	}
	if record := asked[localsock.RecordVariable]; record != "" {
		// The directory, because a restarted agent replaces the socket.
		dir := filepath.Dir(localsock.OfRecord(record))
		if _, err := os.Stat(dir); err == nil {
			mounts = append(mounts, bind(dir, localsock.RunDir))
		}
	}
	if home := asked["HOME"]; asked[Home] == "1" && home != "" {
		mounts = append(mounts, bind(home, home))
	}
	if asked[Mounts] == "" {
		return mounts, nil
	}
	for mount := range strings.SplitSeq(asked[Mounts], ",") {
		parts := strings.Split(mount, ":")
		if len(parts) == 1 {
			parts = append(parts, parts[0])
		}
		if len(parts) > 3 || !filepath.IsAbs(parts[0]) || !filepath.IsAbs(parts[1]) || len(parts) == 3 && parts[2] != "ro" && parts[2] != "rw" {
			return nil, fmt.Errorf("invalid container mount %q: use SRC[:DST[:ro]] with absolute paths", mount)
		}
		mounts = append(mounts, bind(parts[0], parts[1], parts[2:]...))
	}
	return mounts, nil
}

// complete adds the node's files and GPU drivers to a container, and makes sure that all can be mounted.
func complete(spec *specs.Spec, i *image, asked map[string]string, bundle string) error {
	etc, err := etcMounts(i, bundle)
	if err != nil {
		return fmt.Errorf("files in the container's /etc: %w", err)
	}
	gpus, err := gpuEdits(asked, os.Stderr)
	if err != nil {
		return err
	}
	spec.Mounts, spec.Hooks = slices.Concat(etc, gpus.Mounts, spec.Mounts), gpus.Hooks
	for _, variable := range gpus.Process.Env {
		name, _, _ := strings.Cut(variable, "=")
		replaced := func(other string) bool { return strings.HasPrefix(other, name+"=") }
		spec.Process.Env = append(slices.DeleteFunc(spec.Process.Env, replaced), variable)
	}
	for n := range spec.Mounts {
		if spec.Mounts[n].Destination, err = resolve(i.Root, spec.Mounts[n].Destination); err != nil {
			return err
		}
	}
	if !i.Shared {
		return nil
	}
	if err := useSkeleton(spec, filepath.Join(bundle, "root")); err != nil {
		return fmt.Errorf("mount points for image %s: %w", i.Root, err)
	}
	return nil
}

func bind(source, target string, options ...string) specs.Mount {
	return specs.Mount{Type: "bind", Source: source, Destination: target, Options: append([]string{"rbind"}, options...)}
}
