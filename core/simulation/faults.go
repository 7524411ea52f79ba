package simulation

import (
	"cmp"
	"encoding/json"
	"io"
	"math"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Fault is a period in which a node is broken, counted from the start of the trace.
type Fault struct {
	Node       string // a node of the cluster; if any fault names another, all names are mapped to the cluster's nodes
	Start, End time.Duration
}

const (
	maxFaultBytes = 256 << 20
	secondsPerDay = 24 * 60 * 60
	maxFaultDays  = maxTraceSeconds / secondsPerDay
)

// faultRecord is an event of a fault trace.
type faultRecord struct {
	Node string   `json:"node_id"`
	Days *float64 `json:"event_time"`
	Kind string   `json:"event_type"`
}

// ReadFaults reads a JSON array of fault_start and fault_end events, in the format of InfiniteHBD-Trace. A fault without
// an end lasts until the last event. The error is Invalid.
func ReadFaults(from io.Reader) ([]Fault, error) {
	text, err := io.ReadAll(inputfile.Limit(from, "uncompressed", maxFaultBytes))
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the faults: %w", err)
	}
	var records []faultRecord
	if err := json.Unmarshal(text, &records); err != nil {
		if problem := inputfile.CheckJSON(text); problem != nil {
			err = problem
		}
		return nil, core.Errorf(core.Invalid, "expected a JSON array of events with node_id, event_time and event_type: %w", err)
	}
	if len(records) == 0 {
		return nil, core.Errorf(core.Invalid, "the file has no fault")
	}
	for i, r := range records {
		switch {
		case r.Node == "":
			return nil, core.Errorf(core.Invalid, "event %d has no node_id", i+1)
		case r.Days == nil || *r.Days < 0 || *r.Days > maxFaultDays:
			return nil, core.Errorf(core.Invalid, "event %d: invalid event_time: expected days from 0 to %d", i+1, maxFaultDays)
		case r.Kind != "fault_start" && r.Kind != "fault_end":
			return nil, core.Errorf(core.Invalid, "event %d: invalid event_type %.40q: expected fault_start or fault_end", i+1, r.Kind)
		}
	}
	slices.SortStableFunc(records, func(a, b faultRecord) int { return cmp.Compare(*a.Days, *b.Days) })
	return pairFaults(records)
}

func (r *faultRecord) at() time.Duration {
	return time.Duration(math.Round(*r.Days*secondsPerDay)) * time.Second
}

// pairFaults gives each end to the oldest open fault of its node.
func pairFaults(records []faultRecord) (faults []Fault, _ error) {
	open, last := map[string][]int{}, records[len(records)-1].at()
	for _, r := range records {
		switch own := open[r.Node]; {
		case r.Kind == "fault_start":
			open[r.Node], faults = append(own, len(faults)), append(faults, Fault{r.Node, r.at(), last})
		case len(own) == 0:
			return nil, core.Errorf(core.Invalid, "node %.80q has a fault_end on day %g without a fault_start", r.Node, *r.Days)
		default:
			faults[own[0]].End, open[r.Node] = r.at(), own[1:]
		}
	}
	return faults, nil
}
