package console

import (
	"fmt"
	"html/template"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

func functions() template.FuncMap {
	return template.FuncMap{
		"number": func(n any) string { return number(float(n)) }, "duration": duration, "tone": tone,
		"memory":     func(mib any) string { return size(float(mib) * (1 << 20)) },
		"bytes":      func(n any) string { return size(float(n)) },
		"hours":      func(seconds any) string { return number(float(seconds) / 3600) },
		"percent":    func(part, whole any) int { return int(math.Round(100 * ratio(part, whole))) },
		"mean":       func(seconds, count any) string { return duration(time.Duration(ratio(seconds, count) * 1e9)) },
		"word":       func(state any) string { return strings.ToLower(strings.ReplaceAll(fmt.Sprint(state), "_", " ")) },
		"list":       func(items ...any) []any { return items },
		"trimPrefix": strings.TrimPrefix, "count": count, "result": result, "failed": failed, "fileOf": fileOf, "firstFailure": firstFailure,
		"rerunOf": rerunOf, "waitingFor": waitingFor,
		"hosts": core.FoldHosts, "join": strings.Join, "nodesOf": (*core.Job).NodeNames, "cpusOf": view.CPUCount, "gpusOf": gpusOf,
	}
}

func float(n any) float64 { return reflect.ValueOf(n).Convert(reflect.TypeFor[float64]()).Float() }

func ratio(part, whole any) float64 {
	if float(whole) == 0 {
		return 0
	}
	return float(part) / float(whole)
}

// number groups thousands, and keeps two decimals of a small number.
func number(n float64) string {
	if math.Abs(n) < 100 {
		return strconv.FormatFloat(math.Round(100*n)/100, 'f', -1, 64)
	}
	text := strconv.FormatFloat(n, 'f', 0, 64)
	for at := len(text) - 3; at > 0 && text[at-1] != '-'; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}

func size(bytes float64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	for ; bytes >= 1024 && len(units) > 1; units = units[1:] {
		bytes /= 1024
	}
	return number(math.Round(10*bytes)/10) + " " + units[0]
}

// duration keeps the two largest units.
func duration(d time.Duration) string {
	switch s := int64(max(d, 0) / time.Second); {
	case s >= 86400:
		return strings.TrimSuffix(fmt.Sprintf("%dd %dh", s/86400, s/3600%24), " 0h")
	case s >= 3600:
		return strings.TrimSuffix(fmt.Sprintf("%dh %dm", s/3600, s/60%60), " 0m")
	case s >= 60:
		return strings.TrimSuffix(fmt.Sprintf("%dm %ds", s/60, s%60), " 0s")
	case s > 0 || d <= 0:
		return fmt.Sprintf("%ds", s)
	}
	return number(d.Seconds()*1000) + "ms"
}

// tone returns the colour class of the state of a job, node, controller or plugin.
func tone(state any) string {
	switch strings.ToLower(fmt.Sprint(state)) {
	case "running", "completing", "configuring", "mixed", "allocated", "leader":
		return "busy"
	case "completed", "ready", "active", "healthy":
		return "good"
	case "pending", "suspended", "preempted", "requeued", "draining", "drained", "candidate", "starting":
		return "warn"
	case "idle", "cancelled", "follower", "standby", "unknown", "asleep", "shadow":
		return "plain"
	}
	return "bad"
}

// gpusOf returns what a job holds, with shards as fractions, or else the whole GPUs that it requests.
func gpusOf(job *core.Job) (gpus float64) {
	if len(job.Placements) == 0 {
		return float64(slurmfmt.Requested(job).Gres.Count(core.GresGPU))
	}
	for _, p := range job.Placements {
		gpus += float64(p.MilliGPUs()) / 1000
	}
	return gpus
}

// result says how a finished job or attempt ended. It is empty for others.
func result(job *core.Job) string {
	switch {
	case !job.State.Terminal():
		return ""
	case job.CancelledBy != "":
		return "cancelled by " + job.CancelledBy
	case job.State == core.JobRequeued:
		return "requeued by " + job.RequeuedBy
	case job.Signal != 0:
		return fmt.Sprint("signal ", job.Signal)
	case len(job.Placements) == 0:
		return "did not start"
	}
	return fmt.Sprint("exit code ", job.ExitCode)
}
