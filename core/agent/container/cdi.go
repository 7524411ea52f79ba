package container

import (
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
	"tags.cncf.io/container-device-interface/pkg/cdi"

	binding "github.com/rowelhq/rowel/core/agent/bind"
)

// cdiDirs is the variable that replaces the default directories of CDI specifications, as a colon-separated list.
const cdiDirs = "ROWEL_CONTAINER_CDI_DIRS"

const nvidiaKind = "nvidia.com/gpu"

// gpuKinds has the CDI kind of each vendor, with the variable through which a job gets its GPUs.
var gpuKinds = [][2]string{
	{nvidiaKind, "CUDA_VISIBLE_DEVICES"}, {"amd.com/gpu", "ROCR_VISIBLE_DEVICES"}, {"intel.com/gpu", "ZE_AFFINITY_MASK"},
}

// gpuNames returns the CDI names of a job's or task's GPUs of one vendor. Numbers in the vendor's variable may be
// relative to the job, and the node's numbers count the GPUs of all vendors.
func gpuNames(asked map[string]string, variable string) []string {
	indices, visible := asked["SLURM_JOB_GPUS"], asked[variable]
	if _, inStep := asked["SLURM_STEP_ID"]; inStep {
		indices = asked["SLURM_STEP_GPUS"]
	}
	switch {
	case indices == "" || visible == "" || visible == "NoDevFiles":
		return nil
	case strings.HasPrefix(visible, "GPU-") || strings.HasPrefix(visible, "MIG-"):
		return strings.Split(visible, ",")
	}
	return binding.VendorIDs(asked, variable, strings.Split(indices, ","))
}

// wantsDriver reports whether a container gets NVIDIA's driver even without GPUs. As in enroot, the job's variable
// overrides the image's.
func wantsDriver(job, image map[string]string) bool {
	value, set := job["NVIDIA_VISIBLE_DEVICES"]
	if !set {
		value = image["NVIDIA_VISIBLE_DEVICES"]
	}
	return value != "" && value != "void"
}

// gpuCache has the edits for each set of GPUs that a keeper's tasks have had.
type gpuCache map[string]*specs.Spec

func (c gpuCache) edits(t *task, driver bool) (edits *specs.Spec, err error) {
	var key string
	if driver {
		key = t.variables[cdiDirs] + " "
	}
	for _, kind := range gpuKinds {
		for _, name := range gpuNames(t.variables, kind[1]) {
			key += t.variables[cdiDirs] + kind[0] + "=" + name + " "
		}
	}
	if edits = c[key]; edits != nil {
		return edits, nil
	} else if t.Quick && key != "" {
		return nil, errSlow
	}
	edits, err = gpuEdits(t.variables, driver, t.notes)
	c[key] = edits
	return edits, err
}

// gpuEdits returns the mounts, hooks and variables that the node's CDI specifications give for the container's GPUs.
// Its device files are not needed: the container has the node's /dev.
func gpuEdits(asked map[string]string, driver bool, warnings io.Writer) (*specs.Spec, error) {
	edits := &specs.Spec{Process: &specs.Process{}, Linux: &specs.Linux{}}
	if !driver && !slices.ContainsFunc(gpuKinds, func(kind [2]string) bool { return gpuNames(asked, kind[1]) != nil }) {
		return edits, nil
	}
	dirs := cdi.DefaultSpecDirs
	if asked[cdiDirs] != "" {
		dirs = filepath.SplitList(asked[cdiDirs])
	}
	cache, err := cdi.NewCache(cdi.WithAutoRefresh(false), cdi.WithSpecDirs(dirs...))
	if err != nil {
		return nil, fmt.Errorf("read CDI specifications: %w", err)
	}
	broken := cache.GetErrors()
	for _, path := range slices.Sorted(maps.Keys(broken)) {
		fmt.Fprintf(warnings, "rowel: invalid CDI specification %s: %v\n", path, broken[path])
	}
	known := cache.ListDevices()
	var devices []string
	for _, kind := range gpuKinds {
		names := gpuNames(asked, kind[1])
		first := slices.IndexFunc(known, func(device string) bool { return strings.HasPrefix(device, kind[0]+"=") })
		if first >= 0 && names == nil && driver && kind[0] == nvidiaKind { // the driver is in the edits for all devices
			if err := cache.GetDevice(known[first]).GetSpec().ApplyEdits(edits); err != nil {
				return nil, fmt.Errorf("add the GPU driver to the container: %w: generate this node's CDI specification again", err)
			}
		} else if first >= 0 {
			for _, name := range names {
				if strings.HasPrefix(name, "GPU-") && !slices.Contains(known, kind[0]+"="+name) && slices.Contains(known, kind[0]+"=all") {
					name = "all" // the specification has only numbers; the vendor's variable still selects the GPU
				}
				devices = append(devices, kind[0]+"="+name)
			}
		} else if (names != nil || driver) && kind[0] == nvidiaKind { // the other vendors' images bring their own libraries
			fmt.Fprintf(warnings, "rowel: no CDI specification for %s in %s, so the container has no GPU driver: "+
				"run \"nvidia-ctk cdi generate\" on this node, or set NVIDIA_VISIBLE_DEVICES=void if it has no GPU\n", nvidiaKind, strings.Join(dirs, " or "))
		}
	}
	if _, err := cache.InjectDevices(edits, devices...); err != nil {
		return nil, fmt.Errorf("add GPUs to the container: %w: generate this node's CDI specification again", err)
	}
	return edits, nil
}
