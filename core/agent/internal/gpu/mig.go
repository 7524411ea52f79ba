package gpu

import (
	"encoding/xml"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
)

// instance is a MIG device as "nvidia-smi -L" lists it.
type instance struct{ card, profile, index, uuid string }

// report is the part of "nvidia-smi -q -x" that relates MIG devices to the driver's capability files.
type report struct {
	Cards []struct {
		UUID    string `xml:"uuid"`
		Mode    string `xml:"mig_mode>current_mig"`
		Devices []struct {
			Index   string `xml:"index"`
			GPU     string `xml:"gpu_instance_id"`
			Compute string `xml:"compute_instance_id"`
		} `xml:"mig_devices>mig_device"`
	} `xml:"gpu"`
}

// expandMIG replaces each divided card by its instances. list is the output of "nvidia-smi -L".
func expandMIG(root *sysfs.Root, cards []GPU, list string) (gpus []GPU) {
	var r report
	if list != "" { // without the report, instances have no known device files and cannot be isolated
		details, _ := root.Run("nvidia-smi", "-q", "-x")
		_ = xml.Unmarshal([]byte(details), &r)
	}
	instances, major := parseInstances(list), capabilityMajor(root)
	for _, card := range cards {
		whole, capabilities := true, filepath.Join("proc/driver/nvidia/capabilities", "gpu"+card.minor)
		for _, in := range instances {
			if in.card != card.UUID {
				continue
			}
			gpu := card
			gpu.Type = strings.TrimPrefix(card.Type+"_"+typeName(in.profile), "_")
			gpu.UUID, gpu.MIG, whole = in.uuid, true, false
			gpu.Files = instanceFiles(root, card, r.accessFiles(in), capabilities, major)
			gpus = append(gpus, gpu)
		}
		if whole && usableNVIDIA(card) && (r.enabled(card) || hasInstances(root, capabilities)) {
			card.Fault = "in MIG mode, but nvidia-smi lists no instance"
		}
		if whole {
			gpus = append(gpus, card)
		}
	}
	return gpus
}

func hasInstances(root *sysfs.Root, capabilities string) bool {
	return slices.ContainsFunc(root.List(capabilities, "mig"), func(name string) bool {
		return root.Read(capabilities, "mig", name, "access") != ""
	})
}

// enabled reports whether a card is in MIG mode, in which only its instances can compute.
func (r *report) enabled(card GPU) bool {
	for _, c := range r.Cards {
		if c.UUID == card.UUID {
			return c.Mode == "Enabled"
		}
	}
	return false
}

// parseInstances reads "GPU 0: NVIDIA H200 (UUID: GPU-...)" and below it "MIG 1g.18gb Device 1: (UUID: MIG-...)".
func parseInstances(list string) (instances []instance) {
	var card string
	for line := range strings.Lines(list) {
		head, uuid, found := strings.Cut(line, "(UUID: ")
		uuid, _, _ = strings.Cut(uuid, ")")
		switch words := strings.Fields(head); {
		case !found || uuid == "" || len(words) == 0:
		case words[0] == "GPU":
			card = uuid
		case words[0] == "MIG" && len(words) == 4 && card != "":
			instances = append(instances, instance{card, words[1], strings.TrimSuffix(words[3], ":"), uuid})
		}
	}
	return instances
}

// accessFiles returns an instance's capability files, relative to those of its card.
func (r *report) accessFiles(in instance) []string {
	for _, card := range r.Cards {
		for _, d := range card.Devices {
			if card.UUID == in.card && d.Index == in.index {
				return []string{"mig/gi" + d.GPU + "/access", "mig/gi" + d.GPU + "/ci" + d.Compute + "/access"}
			}
		}
	}
	return nil
}

// instanceFiles returns the card's devices and the instance's in /dev/nvidia-caps, or nothing if one is unknown.
func instanceFiles(root *sysfs.Root, card GPU, access []string, dir, major string) []string {
	if len(access) == 0 || major == "" {
		return nil
	}
	files := slices.Clone(card.Files)
	for _, path := range access {
		minor := field(root.Read(dir, path), "DeviceFileMinor")
		if minor == "" {
			return nil
		}
		files = append(files, major+":"+minor)
	}
	return files
}

func capabilityMajor(root *sysfs.Root) string {
	for line := range strings.Lines(root.Read("proc/devices")) {
		if words := strings.Fields(line); len(words) == 2 && words[1] == "nvidia-caps" {
			return words[0]
		}
	}
	return ""
}
