package bind

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// shareVariable holds the job's wire.Share of the node, in base64.
	shareVariable = "ROWEL_NODE_SHARE"
	// noGPUs is Slurm's value for the vendor variables of a process that has no GPU of that vendor.
	noGPUs = "NoDevFiles"
)

// JobVariables returns the variables that describe a job's CPUs and GPUs on one node.
func JobVariables(share *wire.Share) []string {
	encoded, _ := proto.Marshal(share) // its strings were valid when it was received
	return append(GPUVariables(share), shareVariable+"="+base64.StdEncoding.EncodeToString(encoded))
}

// HookVariables returns the job's GPU variables for the prolog and epilog, which run outside its cgroup.
func HookVariables(share *wire.Share) []string {
	if len(gpusOf(share)) == 0 { // a hook may examine the node's
		return nil
	}
	return GPUVariables(&wire.Share{
		Devices: share.GetDevices(), HidesGpus: share.GetHidesGpus(), GpuVendors: share.GetGpuVendors(),
	})
}

// GPUVariables returns the GPU variables of a process in the job's cgroup.
func GPUVariables(share *wire.Share) []string {
	gpus := gpusOf(share)
	if !share.GetHidesGpus() {
		return nil
	}
	if len(gpus) == 0 {
		return vendorVariables(share, nil)
	}
	variables := slices.Concat(twins("JOB_GPUS", indices(gpus)), twins("GPUS_ON_NODE", strconv.Itoa(len(gpus))))
	if shards := share.GetShards(); shards > 0 {
		variables = append(variables, twins("SHARDS_ON_NODE", strconv.Itoa(int(shards)))...)
	}
	return append(variables, withOrder(vendorVariables(share, gpus))...)
}

func decodeShare(encoded string) (*wire.Share, error) {
	share := &wire.Share{}
	data, err := base64.StdEncoding.DecodeString(encoded)
	if err == nil {
		err = proto.Unmarshal(data, share)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid %s, which the job must not change: %w", shareVariable, err)
	}
	return share, nil
}

// namesOf returns the variables through which a vendor's libraries select GPUs.
func namesOf(vendor string) []string {
	switch vendor {
	case "nvidia":
		return []string{"CUDA_VISIBLE_DEVICES"}
	case "amd":
		return []string{"ROCR_VISIBLE_DEVICES"}
	case "intel":
		return []string{"ZE_AFFINITY_MASK"}
	}
	// AMD's HIP applies CUDA_VISIBLE_DEVICES on top of ROCR_VISIBLE_DEVICES, so only one of the two may be set.
	return []string{"CUDA_VISIBLE_DEVICES", "ZE_AFFINITY_MASK", "GPU_DEVICE_ORDINAL"}
}

// vendorVariables shows a process these GPUs and hides the node's others.
func vendorVariables(share *wire.Share, gpus []*wire.Device) (variables []string) {
	vendors := share.GetGpuVendors()
	if len(vendors) == 0 {
		vendors = []string{""}
	}
	for _, vendor := range vendors {
		var ids []string
		for _, gpu := range gpus {
			if gpu.GetVendor() == vendor {
				ids = append(ids, visibleID(share, gpu))
			}
		}
		if len(ids) == 0 {
			ids = []string{noGPUs}
		}
		for _, name := range namesOf(vendor) {
			variables = append(variables, name+"="+strings.Join(ids, ","))
		}
	}
	return variables
}

// visibleID returns how a process of the job names one of its GPUs.
func visibleID(share *wire.Share, gpu *wire.Device) string {
	id := cmp.Or(gpu.GetVisibleId(), strconv.Itoa(int(gpu.GetIndex())))
	if _, isUUID := strconv.Atoi(id); isUUID != nil || !share.GetIsolated() {
		return id
	}
	own := slices.DeleteFunc(gpusOf(share), func(d *wire.Device) bool { return d.GetVendor() != gpu.GetVendor() })
	return strconv.Itoa(slices.Index(own, gpu))
}

// VendorIDs translates the node's numbers of a job's GPUs into the names that one vendor's variable has for them outside
// the job. It drops other vendors' GPUs.
func VendorIDs(environment map[string]string, variable string, numbers []string) (ids []string) {
	share, err := decodeShare(environment[shareVariable])
	if err != nil || len(gpusOf(share)) == 0 {
		return numbers
	}
	for _, gpu := range gpusOf(share) {
		number := strconv.Itoa(int(gpu.GetIndex()))
		if slices.Contains(numbers, number) && slices.Contains(namesOf(gpu.GetVendor()), variable) {
			ids = append(ids, cmp.Or(gpu.GetVisibleId(), number))
		}
	}
	return ids
}

// withOrder completes a list of vendor variables with those that fix the order of the GPUs.
func withOrder(variables []string) []string {
	all := slices.Clone(variables)
	if _, cuda := environ.Lookup(variables, "CUDA_VISIBLE_DEVICES"); cuda {
		all = append(all, "CUDA_DEVICE_ORDER=PCI_BUS_ID")
	} else if _, intel := environ.Lookup(variables, "ZE_AFFINITY_MASK"); intel { // by default, each stack of a card has a number
		all = append(all, "ZE_FLAT_DEVICE_HIERARCHY=COMPOSITE", "ZE_ENABLE_PCI_ID_DEVICE_ORDER=1")
	}
	return all
}

// InheritedCPUBinding returns the SLURM_CPU_BIND of a task's environment if it lists the CPUs of that task's own
// step. Such a list does not fit a nested step.
func InheritedCPUBinding(environment []string) string {
	if list, _ := environ.Lookup(environment, "ROWEL_CPU_BIND_LIST"); list == "" {
		return ""
	}
	binding, _ := environ.Lookup(environment, "ROWEL_CPU_BIND")
	return binding
}

func gpusOf(share *wire.Share) []*wire.Device {
	return slices.DeleteFunc(slices.Clone(share.GetDevices()), func(d *wire.Device) bool { return d.GetName() != "gpu" })
}

func indices(gpus []*wire.Device) string {
	list := make([]string, len(gpus))
	for i, gpu := range gpus {
		list[i] = strconv.Itoa(int(gpu.GetIndex()))
	}
	return strings.Join(list, ",")
}

// twins returns a variable under both prefixes, which keeps it from being passed on to other jobs.
func twins(name, value string) []string {
	return []string{"SLURM_" + name + "=" + value, "ROWEL_" + name + "=" + value}
}
