package smi

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// addXML reads "nvidia-smi -q -x", which lists the GPUs by number.
func (s *Sample) addXML(output string) error {
	var log struct {
		GPUs []struct {
			UUID      string `xml:"uuid"`
			Percent   string `xml:"utilization>gpu_util"`
			Memory    string `xml:"fb_memory_usage>used"`
			OldPower  string `xml:"power_readings>power_draw"`
			Power     string `xml:"gpu_power_readings>power_draw"`
			Instant   string `xml:"gpu_power_readings>instant_power_draw"`
			Average   string `xml:"gpu_power_readings>average_power_draw"`
			Processes *struct {
				Text string `xml:",chardata"` // "N/A" if the driver cannot list them
				List []struct {
					PID    string `xml:"pid"`
					Memory string `xml:"used_memory"`
				} `xml:"process_info"`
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
	}
	return nil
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
