package container

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// rdmaVariable selects Mellanox adapters by their numbers. A container has the node's /dev and /sys, and so by default
// all InfiniBand and EFA devices.
const rdmaVariable = "MELLANOX_VISIBLE_DEVICES"

// rdmaMounts returns the mounts that hide all but the visible adapters of a node whose files are below a directory.
func rdmaMounts(node, visible, bundle string) (mounts []specs.Mount, err error) {
	adapters, _ := filepath.Glob(filepath.Join(node, "sys/bus/pci/drivers/mlx?_core/*/infiniband_verbs"))
	if len(adapters) == 0 || slices.Contains([]string{"", "all", "none", "void"}, visible) {
		return nil, nil
	}
	for _, class := range []string{"infiniband", "infiniband_verbs"} {
		dir, target := filepath.Join(bundle, class), "/sys/class/"+class
		if err := os.Mkdir(dir, 0o755); err != nil {
			return nil, err
		}
		if version, missing := os.ReadFile(filepath.Join(node, target, "abi_version")); missing == nil {
			err = os.WriteFile(filepath.Join(dir, "abi_version"), version, 0o444)
		}
		for _, number := range slices.Compact(slices.Sorted(strings.SplitSeq(visible, ","))) {
			n, invalid := strconv.Atoi(number)
			if invalid != nil || n < 0 || n >= len(adapters) {
				return nil, fmt.Errorf("invalid %s %.80q: use all, or numbers from 0 to %d", rdmaVariable, visible, len(adapters)-1)
			}
			entries, _ := filepath.Glob(filepath.Join(filepath.Dir(adapters[n]), class, "*"))
			for _, entry := range entries {
				device, unresolved := filepath.EvalSymlinks(entry)
				err = errors.Join(err, unresolved, os.Symlink(device, filepath.Join(dir, filepath.Base(entry))))
			}
		}
		if err != nil {
			return nil, fmt.Errorf("select InfiniBand devices: %w", err)
		}
		mounts = append(mounts, bind(dir, target, "ro"))
	}
	return mounts, nil
}

// rdmaProviders returns the node's libibverbs providers and their configuration, for the adapters whose provider an
// image lacks. A provider fits only the libibverbs of its own ABI.
func rdmaProviders(node, root string) (mounts []specs.Mount) {
	drivers, _ := filepath.Glob(filepath.Join(node, "sys/class/infiniband_verbs/*/device/driver"))
	var names []string
	for _, driver := range drivers {
		if target, err := os.Readlink(driver); err == nil {
			names = append(names, strings.TrimSuffix(filepath.Base(target), "_core"))
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		configuration := "/etc/libibverbs.d/" + name + ".driver"
		libraries := inLibraryDirs(node, "libibverbs/lib"+name+"-rdmav*.so")
		if len(libraries) == 0 || !hasFile(node, configuration) || hasFile(root, configuration) {
			continue
		}
		_, abi, _ := strings.Cut(strings.TrimSuffix(filepath.Base(libraries[0]), ".so"), "-rdmav")
		for _, verbs := range inLibraryDirs(root, "libibverbs.so.1") {
			if code, _ := readImageFile(root, verbs); bytes.Contains(code, []byte("IBVERBS_PRIVATE_"+abi+"\x00")) {
				target := filepath.Join(filepath.Dir(verbs), "libibverbs", filepath.Base(libraries[0]))
				mounts = append(mounts, bind(filepath.Join(node, libraries[0]), target, "ro"),
					bind(filepath.Join(node, configuration), configuration, "ro"))
				break
			}
		}
	}
	return mounts
}

// inLibraryDirs returns the paths within a root that match a pattern in a directory of libraries.
func inLibraryDirs(root, pattern string) (found []string) {
	for _, dir := range []string{"usr/lib/*-linux-gnu", "usr/lib64"} {
		matches, _ := filepath.Glob(filepath.Join(root, dir, pattern))
		for _, match := range matches {
			found = append(found, filepath.Join("/", strings.TrimPrefix(match, root)))
		}
	}
	return found
}
