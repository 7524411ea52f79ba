package smi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// addAMD reads the JSON of amd-smi or rocm-smi. Any value in it can be the string "N/A".
func (s *Sample) addAMD(output string) error {
	var root any
	if err := json.NewDecoder(strings.NewReader(output)).Decode(&root); err != nil {
		return fmt.Errorf("invalid JSON, or more than the command's max_output: %w", err)
	}
	if wrapped := at(root, "gpu_data"); wrapped != nil {
		root = wrapped
	} else if at(root, "gpu") != nil {
		root = []any{root}
	}
	if cards, isObject := root.(map[string]any); isObject {
		return s.addCards(cards)
	}
	gpus, _ := root.([]any)
	err := errFormat
	for _, gpu := range gpus {
		if at(gpu, "usage") == nil && at(gpu, "mem_usage") == nil && at(gpu, "process_list") == nil {
			continue
		}
		err = nil
		d := s.device("amd", text(at(gpu, "gpu")))
		d.percent.setPercent(text(at(gpu, "usage", "gfx_activity")))
		d.mib.setMemory(text(at(gpu, "mem_usage", "used_vram")))
		d.watts.setPower(text(at(gpu, "power", "socket_power")))
		processes, listed := at(gpu, "process_list").([]any)
		if listed {
			d.listProcesses()
		}
		for _, p := range processes {
			memory := text(at(p, "process_info", "memory_usage", "vram_mem"))
			if !strings.Contains(memory, " ") {
				memory += " B"
			}
			d.addProcess(text(at(p, "process_info", "pid")), "", memory)
		}
	}
	return err
}

// addCards reads "rocm-smi --showuse --showmeminfo vram --showbus --json". It numbers the cards in bus order, as amd-smi
// does.
func (s *Sample) addCards(cards map[string]any) error {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(cards)), func(name string) bool { return !strings.HasPrefix(name, "card") })
	bus := func(name string) string { return text(at(cards[name], "PCI Bus")) }
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(bus(a), bus(b)), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	err := errFormat
	for i, name := range names {
		d := s.device("amd", strconv.Itoa(i))
		d.percent.setPercent(text(at(cards[name], "GPU use (%)")))
		d.mib.setMemory(text(at(cards[name], "VRAM Total Used Memory (B)")) + " B")
		d.watts.setPower(text(at(cards[name], "Current Socket Graphics Package Power (W)")), text(at(cards[name], "Average Graphics Package Power (W)")))
		if d.percent.known || d.mib.known {
			err = nil
		}
	}
	return err
}

// at returns the value at a path of keys, or nil.
func at(value any, path ...string) any {
	for _, key := range path {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	return value
}

// text formats a string, a number, or an object with a value and a unit.
func text(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case map[string]any:
		return strings.TrimSpace(text(v["value"]) + " " + text(v["unit"]))
	}
	return ""
}
