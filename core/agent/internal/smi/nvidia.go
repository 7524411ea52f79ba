package smi

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// instanceID names a MIG instance within its card.
type instanceID struct {
	GPU     string `xml:"gpu_instance_id"`
	Compute string `xml:"compute_instance_id"`
}

type migDevice struct {
	instanceID
	Multiprocessors string `xml:"device_attributes>shared>multiprocessor_count"`
}

type processInfo struct {
	instanceID
	PID    string `xml:"pid"`
	Memory string `xml:"used_memory"`
}

// addXML reads "nvidia-smi -q -x", which lists the GPUs by number.
func (s *Sample) addXML(output string) error {
	var log struct {
		GPUs []struct {
			UUID      string      `xml:"uuid"`
			Percent   string      `xml:"utilization>gpu_util"`
			Memory    string      `xml:"fb_memory_usage>used"`
			OldPower  string      `xml:"power_readings>power_draw"`
			Power     string      `xml:"gpu_power_readings>power_draw"`
			Instant   string      `xml:"gpu_power_readings>instant_power_draw"`
			Average   string      `xml:"gpu_power_readings>average_power_draw"`
			Instances []migDevice `xml:"mig_devices>mig_device"`
			Processes *struct {
				Text string        `xml:",chardata"` // "N/A" if the driver cannot list them
				List []processInfo `xml:"process_info"`
			} `xml:"processes"`
		} `xml:"gpu"`
	}
	// A user chooses the name of a process, which therefore must not be able to break the document.
	var clean strings.Builder
	for rest := output; rest != ""; {
		before, name, _ := strings.Cut(rest, "<process_name>")
		clean.WriteString(before)
		_, rest, _ = strings.Cut(name, "</process_name>")
	}
	if err := xml.Unmarshal([]byte(clean.String()), &log); err != nil {
		return fmt.Errorf("invalid XML, or more than the command's max_output: %w", err)
	}
	for i, gpu := range log.GPUs {
		d := s.device("nvidia", strconv.Itoa(i))
		d.uuid = gpu.UUID
		d.percent.setPercent(gpu.Percent)
		d.mib.setMemory(gpu.Memory)
		d.watts.setPower(gpu.OldPower, gpu.Power, gpu.Instant, gpu.Average)
		if gpu.Processes == nil || strings.TrimSpace(gpu.Processes.Text) != "" {
			continue
		}
		d.listProcesses()
		for _, p := range gpu.Processes.List {
			d.addProcess(p.PID, "", p.Memory)
		}
		d.instances = instancesOf(gpu.Instances, gpu.Processes.List)
	}
	return nil
}

// instancesOf returns the MIG instances whose size is known, with their processes.
func instancesOf(devices []migDevice, processes []processInfo) (instances []instance) {
	for _, mig := range devices {
		size, err := strconv.ParseUint(mig.Multiprocessors, 10, 16)
		if err != nil || size == 0 {
			continue
		}
		in := instance{multiprocessors: float64(size)}
		for _, p := range processes {
			if pid, err := strconv.Atoi(p.PID); err == nil && p.instanceID == mig.instanceID {
				in.pids = append(in.pids, pid)
			}
		}
		instances = append(instances, in)
	}
	return instances
}

// addPmon reads "nvidia-smi pmon -c 1 -s um". Its columns vary between drivers.
func (s *Sample) addPmon(output string) error {
	heading, rows, _ := strings.Cut(output, "\n")
	columns := strings.Fields(strings.TrimLeft(heading, " #"))
	if !slices.Contains(columns, "gpu") || !slices.Contains(columns, "pid") {
		return errFormat
	}
	for row := range strings.Lines(rows) {
		cells := strings.Fields(row)
		cell := func(name string) string {
			if i := slices.Index(columns, name); i >= 0 && i < len(cells) {
				return cells[i]
			}
			return ""
		}
		if _, err := strconv.ParseUint(cell("gpu"), 10, 10); err == nil {
			d := s.device("nvidia", cell("gpu"))
			d.listProcesses()
			d.addProcess(cell("pid"), cell("sm"), cell("fb"))
		}
	}
	return nil
}
