package ratelimit

import (
	"testing"

	"connectrpc.com/connect"
)

// TestRequestsUnderWayAreBoundedInSize: many large ones at once would fill the memory.
func TestRequestsUnderWayAreBoundedInSize(t *testing.T) {
	v, limits := &Limiter{}, Limits{Rate: 1, Requests: 1, Bytes: 256 << 20}
	visit, err := v.Begin("user bob", limits, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := visit.arrived(limits.Bytes); err != nil {
		t.Errorf("what is allowed: %v", err)
	}
	if err := visit.arrived(1); connect.CodeOf(err) != connect.CodeResourceExhausted {
		t.Errorf("a byte more: %v", err)
	}
	visit.End()
	if took := visit.visitor.took; took != (Limits{}) {
		t.Errorf("afterwards %+v is held", took)
	}
}
