//go:build !wasip1

package sdktest

import (
	"encoding/json"
	"fmt"
	"iter"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// RecordedCall is one call in a file of `rowel plugin record --automation`.
type RecordedCall struct {
	Automation string // the name, without the version
	Config     string // JSON; empty: none
	Grants     []string
	Request    *abi.AutomationRequest // with the state and the feeds in Data
	Answer     *abi.AutomationAnswer  // nil: the call failed
	State      []abi.Entry            // the call's writes
	Fault      string                 // the kind and message of the failure
}

// AutomationRecording is Recording for the calls of an automation.
func AutomationRecording(t testing.TB, path string) iter.Seq[*RecordedCall] {
	return recordedCalls(t, path, readAutomationRecording)
}

// Replay runs an automation on the recorded request, state and feeds, with the recorded grants besides its own. One
// of the recorded name gets the recorded configuration. The RecordedCall does not change.
func (c *RecordedCall) Replay(t testing.TB, automation sdk.Automation) *Reaction {
	t.Helper()
	config := ""
	if automation.Name == c.Automation && automation.Configure != nil {
		config = c.Config
	}
	runner := Automate(t, automation, config, c.Grants...)
	runner.Data = c.Request.Data.Clone()
	return runner.react(synthetic.Declared(*c.Request, automation.Inputs))
}

// The field numbers of core/wire/cycle.proto.
const cycleGrants, dataRequest, dataAnswer = 90, 90, 91

func readAutomationRecording(file []byte, yield func(*RecordedCall) bool) error {
	return readCalls(file, automationFormat, (*recordingDecoder).automationCall, yield)
}

func (d *recordingDecoder) automationCall(encoded []byte) (_ *RecordedCall, err error) {
	m := d.parse(encoded)
	data := d.parse(m.bytes(cycleData))
	c := &RecordedCall{
		Automation: string(d.parse(m.bytes(cyclePolicy)).bytes(policyName)), Config: string(m.bytes(cycleConfig)),
		Request: new(abi.AutomationRequest), State: d.entries(data[dataChanges]),
	}
	for _, grant := range m[cycleGrants] {
		c.Grants = append(c.Grants, string(grant))
	}
	if err := json.Unmarshal(data.bytes(dataRequest), c.Request); err != nil {
		return nil, fmt.Errorf("invalid request: %w", err)
	}
	if c.Request.Data, err = d.data(c.Automation, data); err != nil {
		return nil, err
	}
	if len(data.bytes(dataAnswer)) == 0 {
		c.Fault = fmt.Sprintf("%s: %s", m.bytes(cycleFault), m.bytes(cycleCause))
	} else if err := json.Unmarshal(data.bytes(dataAnswer), &c.Answer); err != nil {
		return nil, fmt.Errorf("invalid answer: %w", err)
	}
	return c, d.err
}
