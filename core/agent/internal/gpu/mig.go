package gpu

import (
	"context"
	"encoding/xml"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// smiTimeout bounds one call of nvidia-smi, which hangs on a broken GPU.
const smiTimeout = 30 * time.Second

func nvidiaSMI(args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), smiTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, "nvidia-smi", args...)
	command.WaitDelay = time.Second
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("nvidia-smi %s: %w", strings.Join(args, " "), err)
	}
	return output, nil
}

// instance is a MIG device as "nvidia-smi -L" lists it.
type instance struct{ card, profile, index, uuid string }

// report is the part of "nvidia-smi -q -x" that relates MIG devices to the driver's capability files.
type report struct {
	Cards []struct {
		UUID    string `xml:"uuid"`
		Devices []struct {
			Index   string `xml:"index"`
			GPU     string `xml:"gpu_instance_id"`
			Compute string `xml:"compute_instance_id"`
		} `xml:"mig_devices>mig_device"`
	} `xml:"gpu"`
}

// expandMIG replaces each divided card by its instances. It runs nvidia-smi only if the driver shows an instance.
func expandMIG(root string, cards []GPU, smi func(...string) ([]byte, error)) (gpus []GPU, err error) {
	capabilities := filepath.Join(root, "proc/driver/nvidia/capabilities")
	divided, _ := filepath.Glob(filepath.Join(capabilities, "gpu*/mig/gi*/ci*"))
	if len(divided) == 0 || len(cards) == 0 {
		return cards, nil
	}
	list, err := smi("-L")
	if err != nil {
		return cards, err
	}
	details, err := smi("-q", "-x")
	if err != nil {
		return cards, err
	}
	var r report
	if err := xml.Unmarshal(details, &r); err != nil {
		return cards, fmt.Errorf("nvidia-smi -q -x: %w", err)
	}
	instances, major := parseInstances(string(list)), capabilityMajor(root)
	for _, card := range cards {
		whole := true
		for _, in := range instances {
			if in.card != card.UUID {
				continue
			}
			gpu := card
			gpu.Type = strings.TrimPrefix(card.Type+"_"+typeName(in.profile), "_")
			gpu.UUID, gpu.MIG, whole = in.uuid, true, false
			gpu.Files = instanceFiles(card, r.accessFiles(in), filepath.Join(capabilities, "gpu"+card.minor), major)
			gpus = append(gpus, gpu)
		}
		if whole {
			gpus = append(gpus, card)
		}
	}
	return gpus, nil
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
func instanceFiles(card GPU, access []string, dir, major string) []string {
	if len(access) == 0 || major == "" {
		return nil
	}
	files := slices.Clone(card.Files)
	for _, path := range access {
		minor := field(read(dir, path), "DeviceFileMinor")
		if minor == "" {
			return nil
		}
		files = append(files, major+":"+minor)
	}
	return files
}

func capabilityMajor(root string) string {
	for line := range strings.Lines(read(root, "proc/devices")) {
		if words := strings.Fields(line); len(words) == 2 && words[1] == "nvidia-caps" {
			return words[0]
		}
	}
	return ""
}
