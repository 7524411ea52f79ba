package container

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
)

// jobContainers returns the names of the containers that this process's job holds on its node, with their stored layers.
func jobContainers() map[string]string {
	layers := map[string]string{}
	paths, _ := filepath.Glob(containerlink.Dir(os.Getenv("SLURM_TMPDIR")) + "/keeper-*/keeper.json")
	for _, path := range paths {
		var c keeperConfig
		if text, err := os.ReadFile(path); err == nil && json.Unmarshal(text, &c) == nil && c.Name != "" {
			layers[c.Name] = c.Layer
		}
	}
	return layers
}

// ListNamed returns the sorted names of the containers that this process's job can use on its node. It omits those that
// other jobs hold.
func ListNamed(settings containerenv.Settings) []string {
	layers := jobContainers()
	paths, _ := filepath.Glob(filepath.Join(storedDir(settings), os.Getenv("ROWEL_NODENAME"), "*", "layer"))
	for _, layer := range paths {
		if lock, err := os.Open(filepath.Join(layer, "..", "lock")); err == nil {
			if unix.Flock(int(lock.Fd()), unix.LOCK_SH|unix.LOCK_NB) == nil {
				layers[filepath.Base(filepath.Dir(layer))] = layer
			}
			_ = lock.Close()
		}
	}
	return slices.Sorted(maps.Keys(layers))
}

// SaveNamed writes one of those containers to the squashfs file at an absolute path, as a step with --container-save
// would. self is the command line of this program that leads to Exec.
func SaveNamed(ctx context.Context, self []string, name, path string) error {
	t, err := newTask(containerlink.Request{Environment: append(slices.DeleteFunc(os.Environ(), containerenv.IsOption),
		containerenv.Name+"="+name+":no_exec", containerenv.Save+"="+path, containerenv.Entrypoint+"=0",
		"SLURM_GTIDS=", "CUDA_VISIBLE_DEVICES=", "NVIDIA_VISIBLE_DEVICES=", // one task, without a driver
	)})
	if err != nil {
		return err
	}
	lease, err := join(ctx, t, self)
	if err != nil {
		return err
	}
	return lease.Finish(ctx, os.Stderr)
}
