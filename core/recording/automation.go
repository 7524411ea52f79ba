package recording

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// React is p.React, with a copy of the call for the listeners of that automation.
func (r *Recorder) React(ctx context.Context, p *plugin.Plugin, request *abi.AutomationRequest) (answer abi.AutomationAnswer, fault, err error) {
	if r.listening.Load() == 0 || p.Open() {
		return p.React(ctx, request)
	}
	takers, renew := r.takers(p, p.Manifest().Name)
	if len(takers) == 0 {
		return p.React(ctx, request)
	}
	if renew {
		p.Renew()
	}
	encoded, request, err := encodeRequest(request)
	if err != nil {
		return answer, nil, fmt.Errorf("write the request for plugin %s: %w", p.Manifest().Name, err)
	}
	data, before := request.Data.Select(p.Manifest().Inputs), request.Data.State()
	instances, began := p.Stats().Instances, time.Now()
	answer, fault, err = p.React(ctx, request)
	took := time.Since(began)
	if err != nil || ctx.Err() != nil {
		return answer, fault, err
	}
	call := describeCall(ctx, p, fault)
	call.Fresh, call.TookNanoseconds = p.Stats().Instances != instances, took.Nanoseconds()
	call.Data = &wire.RecordedData{Request: encoded}
	if fault == nil {
		call.Data.Answer, _ = json.Marshal(answer) // it has only strings, integers and booleans
	}
	r.deliver(takers, call, data, request.Data.State().ChangesSince(before))
	return answer, fault, nil
}

// encodeRequest returns a request's JSON, and the request as a replay decodes it. The guest reads the same values from
// both requests, but the fuel differs if a string has invalid UTF-8.
func encodeRequest(request *abi.AutomationRequest) ([]byte, *abi.AutomationRequest, error) {
	encoded, err := json.Marshal(request)
	if err != nil || !bytes.Contains(encoded, []byte(`\ufffd`)) {
		return encoded, request, err
	}
	decoded := &abi.AutomationRequest{Data: request.Data}
	return encoded, decoded, json.Unmarshal(encoded, decoded)
}

// ListenToAutomation is Listen for the calls of the automation with this name.
func (r *Recorder) ListenToAutomation(name string) (*Listener, error) { return r.listen(name) }

// FollowAutomation is Follow for the calls of the automation with this name.
func (r *Recorder) FollowAutomation(ctx context.Context, name string, each func(*wire.RecordedCycle) error) error {
	return r.follow(ctx, name, each)
}

// IsAutomation reports whether a call is one of an automation.
func IsAutomation(call *wire.RecordedCycle) bool { return len(call.GetData().GetRequest()) > 0 }

// DecodeAutomation returns the request, without its Data, and the answer of an automation's call. The answer of a
// failed call is empty.
func DecodeAutomation(call *wire.RecordedCycle) (request abi.AutomationRequest, answer abi.AutomationAnswer, err error) {
	err = json.Unmarshal(call.GetData().GetRequest(), &request)
	if encoded := call.GetData().GetAnswer(); err == nil && len(encoded) > 0 {
		err = json.Unmarshal(encoded, &answer)
	}
	return request, answer, err
}
