package ratelimit

import (
	"testing"

	"connectrpc.com/connect"
)

// Many large concurrent requests would exhaust memory.
func TestBodyBytesAreLimitedAndReleased(t *testing.T) {
	limiter, limits := &Limiter{}, Limits{Rate: 1, Requests: 1, Bytes: 256 << 20}
	request, err := limiter.Begin("user bob", limits, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := request.addBytes(limits.Bytes); err != nil {
		t.Errorf("what is allowed: %v", err)
	}
	if err := request.addBytes(1); connect.CodeOf(err) != connect.CodeResourceExhausted {
		t.Errorf("a byte more: %v", err)
	}
	request.End()
	if used := request.caller.used; used != (Limits{}) {
		t.Errorf("afterwards %+v is held", used)
	}
}
