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
	var dies []die
	err := errFormat
	for _, gpu := range gpus {
		if at(gpu, "usage") == nil && at(gpu, "mem_usage") == nil && at(gpu, "process_list") == nil {
			continue
		}
		err = nil
		d := s.device("amd", text(at(gpu, "gpu")))
		d.percent.setPercent(text(at(gpu, "usage", "gfx_activity")))
		d.mib.setMemory(text(at(gpu, "mem_usage", "used_vram")))
		dies = append(dies, amdDie(d, gpu))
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
	setDiePower(dies)
	return err
}

// amdDie reads a GPU's power from amd-smi. That does not mark a secondary die, so one is recognized by its lack of
// power together with its memory.
func amdDie(d *device, gpu any) die {
	var watts, mib amount
	watts.setPower(text(at(gpu, "power", "socket_power")))
	mib.setMemory(text(at(gpu, "mem_usage", "total_vram")))
	return die{device: d, watts: watts, secondary: fitsMI250(mib) && watts.value == 0}
}

// rocmDie reads a GPU's power from rocm-smi. That calls some Radeon cards a secondary die too.
func rocmDie(d *device, card any) die {
	var watts, mib amount
	average := text(at(card, "Average Graphics Package Power (W)"))
	watts.setPower(text(at(card, "Current Socket Graphics Package Power (W)")), average)
	mib.setMemory(text(at(card, "VRAM Total Memory (B)")) + " B")
	secondary := strings.Contains(average, "Secondary die") && (!mib.known || fitsMI250(mib))
	return die{device: d, watts: watts, secondary: secondary}
}

// fitsMI250 reports whether a GPU has the 64 GiB of one die of an MI250, less what the driver reserves.
func fitsMI250(mib amount) bool { return mib.value > 63<<10 && mib.value <= 64<<10 }

// addCards reads "rocm-smi --showuse --showmeminfo vram --showbus --json". It numbers the cards in bus order, as amd-smi
// does.
func (s *Sample) addCards(cards map[string]any) error {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(cards)), func(name string) bool { return !strings.HasPrefix(name, "card") })
	bus := func(name string) string { return text(at(cards[name], "PCI Bus")) }
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(bus(a), bus(b)), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	var dies []die
	err := errFormat
	for i, name := range names {
		d := s.device("amd", strconv.Itoa(i))
		d.percent.setPercent(text(at(cards[name], "GPU use (%)")))
		d.mib.setMemory(text(at(cards[name], "VRAM Total Used Memory (B)")) + " B")
		dies = append(dies, rocmDie(d, cards[name]))
		if d.percent.known || d.mib.known {
			err = nil
		}
	}
	setDiePower(dies)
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
