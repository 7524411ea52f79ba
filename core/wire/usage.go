package wire

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// fromUsage returns the one message for three fields of core's structs, or nil if all are zero.
func fromUsage(u core.Usage, system time.Duration, gpu core.GPUUsage) *Usage {
	if u == (core.Usage{}) && system == 0 && gpu == (core.GPUUsage{}) {
		return nil
	}
	m := &Usage{CpuMilliseconds: uint64(u.CPUTime.Milliseconds()), SystemMilliseconds: uint64(system.Milliseconds()), MaxRss: u.MaxRSS}
	if gpu != (core.GPUUsage{}) {
		m.Gpu = new(GpuUsage)
		encodeGpuUsage(m.Gpu, &gpu)
	}
	return m
}

func toUsage(m *Usage) (u core.Usage, system time.Duration, gpu core.GPUUsage) {
	decodeGpuUsage(&gpu, m.GetGpu())
	u = core.Usage{CPUTime: toMilliseconds(m.GetCpuMilliseconds()), MaxRSS: m.GetMaxRss()}
	return u, toMilliseconds(m.GetSystemMilliseconds()), gpu
}

func afterEncodePlacement(m *Placement, v *core.Placement) {
	m.Usage = fromUsage(v.Usage, v.SystemTime, v.GPU)
}

func afterDecodePlacement(v *core.Placement, m *Placement) {
	v.Usage, v.SystemTime, v.GPU = toUsage(m.Usage)
}

func afterEncodeJobReport(m *JobReport, v *core.JobReport) {
	m.Usage = fromUsage(v.Usage, v.SystemTime, v.GPU)
}

func afterDecodeJobReport(v *core.JobReport, m *JobReport) {
	v.Usage, v.SystemTime, v.GPU = toUsage(m.Usage)
}

func afterEncodeNodeUsage(m *NodeUsage, v *core.NodeUsage) {
	m.Usage = fromUsage(v.Usage, v.SystemTime, v.GPU)
}

func afterDecodeNodeUsage(v *core.NodeUsage, m *NodeUsage) {
	v.Usage, v.SystemTime, v.GPU = toUsage(m.Usage)
}
