// Package smi reads GPU usage from the output of nvidia-smi, amd-smi and rocm-smi, and attributes it to jobs. It runs
// nothing; the agent does.
package smi

import (
	"errors"
	"strconv"
	"strings"
)

// Sample is the usage of a node's GPUs at one time. The zero value is empty.
type Sample struct{ devices []*device }

type device struct {
	vendor, number, uuid string
	percent, mib, watts  amount
	processes            map[int]*process // by PID; nil: they are not listed
	instances            []instance       // in MIG mode
}

// instance is a MIG instance.
type instance struct {
	multiprocessors float64 // positive
	pids            []int
}

type process struct{ percent, mib amount }

// amount is a number that a tool may not know.
type amount struct {
	value float64
	known bool
}

// maxMiB is far above any GPU's memory, and keeps sums from overflowing.
const maxMiB = 1 << 24

var errFormat = errors.New("unknown output format: use a command line from docs/gpus.md")

// Add reads the output of one command. Its figures complete or replace those of earlier ones.
func (s *Sample) Add(output string) error {
	rest := output
	for line := range strings.Lines(output) { // warnings can come first
		switch text := strings.TrimSpace(line); {
		case strings.HasPrefix(text, "<nvidia_smi_log"):
			return s.addXML(rest)
		case strings.HasPrefix(text, "#"):
			return s.addPmon(rest)
		case text == "[", strings.HasPrefix(text, "[{"), strings.HasPrefix(text, "{"):
			return s.addAMD(rest)
		}
		rest = rest[len(line):]
	}
	return errFormat
}

// find returns a GPU by its number or UUID, or nil. An empty vendor matches any.
func (s *Sample) find(vendor, id string) *device {
	for _, d := range s.devices {
		if (vendor == "" || d.vendor == vendor) && (d.number == id || d.uuid == id) {
			return d
		}
	}
	return nil
}

func (s *Sample) device(vendor, number string) *device {
	d := s.find(vendor, number)
	if d == nil {
		d = &device{vendor: vendor, number: number}
		s.devices = append(s.devices, d)
	}
	return d
}

func (d *device) listProcesses() {
	if d.processes == nil {
		d.processes = map[int]*process{}
	}
}

// addProcess ignores the placeholders that the tools print for a GPU without processes.
func (d *device) addProcess(pid, percent, memory string) {
	id, err := strconv.Atoi(pid)
	if err != nil {
		return
	}
	if d.processes[id] == nil {
		d.processes[id] = &process{}
	}
	d.processes[id].percent.setPercent(percent)
	d.processes[id].mib.setMemory(memory)
}

// setPercent reads "37 %". Like setMemory, it ignores "N/A" and values out of range.
func (a *amount) setPercent(text string) { a.set(strings.Trim(text, " %"), 1, 100) }

// setMemory reads "22 MiB". The tools write MB for MiB.
func (a *amount) setMemory(text string) {
	digits, unit, _ := strings.Cut(strings.TrimSpace(text), " ")
	scales := map[string]float64{"B": 1.0 / (1 << 20), "KB": 1.0 / 1024, "": 1, "MB": 1, "GB": 1024}
	if scale, known := scales[strings.Replace(unit, "i", "", 1)]; known {
		a.set(digits, scale, maxMiB)
	}
}

// setPower reads the last valid one of texts such as "71.5 W".
func (a *amount) setPower(texts ...string) {
	for _, text := range texts {
		a.set(strings.Trim(text, " W"), 1, 10_000)
	}
}

func (a *amount) set(digits string, scale, most float64) {
	if n, err := strconv.ParseFloat(digits, 64); err == nil && n >= 0 && n*scale <= most {
		*a = amount{n * scale, true}
	}
}
