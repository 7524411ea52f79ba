//go:build !wasip1

package sdktest

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// RecordedCycle is one call of a policy in a file of `rowel plugin record`.
type RecordedCycle struct {
	Policy  string       // the name, without the version
	Config  string       // JSON; empty: none
	Picture *abi.Picture // with the state and the feeds in Data
	Plan    *abi.Plan    // with the state changes; nil: the call failed
	Fault   string       // the kind and message of the failure
}

// Recording yields the calls in a recording, in order. It fails the test if the file is unreadable or corrupt. A
// truncated file yields its complete calls.
func Recording(t testing.TB, path string) iter.Seq[*RecordedCycle] {
	return recordedCalls(t, path, readRecording)
}

func recordedCalls[Call any](t testing.TB, path string, read func([]byte, func(Call) bool) error) iter.Seq[Call] {
	return func(yield func(Call) bool) {
		t.Helper()
		file, err := os.ReadFile(path)
		calls := 0
		if err == nil {
			err = read(file, func(c Call) bool { calls++; return yield(c) })
		}
		if errors.Is(err, io.ErrUnexpectedEOF) && calls > 0 {
			t.Logf("recording %s is truncated after %d calls", path, calls)
		} else if err != nil {
			t.Fatalf("read recording %s after %d calls: %v", path, calls, err)
		}
	}
}

// Replay runs a policy on the recorded input, as Propose does. A policy of the recorded name gets the recorded
// configuration. The RecordedCycle does not change.
func (c *RecordedCycle) Replay(t testing.TB, policy sdk.Policy) *Result {
	t.Helper()
	picture, config := *c.Picture, ""
	picture.Data = picture.Data.Clone()
	if policy.Name == c.Policy && policy.Configure != nil {
		config = c.Config
	}
	result := propose(t, &picture, policy, config)
	result.Plan.Ordered, result.Plan.Order = false, nil // a recorded plan has no order
	return result
}

// The field numbers of core/wire/cycle.proto.
const (
	headerFormat                                     = 1
	cyclePolicy, cycleConfig, cyclePicture           = 2, 4, 8
	cyclePlan, cycleFault, cycleCause, cycleData     = 9, 10, 11, 15
	dataIsDelta, dataState, dataFeeds, dataChanges   = 1, 2, 3, 4
	feedName, feedUpdated, feedContent, feedRepeated = 1, 2, 3, 4
	policyName, entryKey, entryValue                 = 1, 1, 2
)

// The formats of a recording.
const policyFormat, automationFormat = 1, 2

func readRecording(file []byte, yield func(*RecordedCycle) bool) error {
	return readCalls(file, policyFormat, (*recordingDecoder).cycle, yield)
}

func readCalls[Call any](file []byte, format uint64, decode func(*recordingDecoder, []byte) (Call, error), yield func(Call) bool) error {
	stream, err := decompress(file)
	if err != nil {
		return err
	}
	d := recordingDecoder{states: map[string]abi.State{}, feeds: map[string]*abi.Feed{}}
	header, err := readDelimited(stream)
	if err != nil {
		return fmt.Errorf("not a file of rowel plugin record: %w", err)
	}
	switch found := d.parse(header).number(headerFormat); found {
	case format:
	case policyFormat:
		return errors.New("it has the calls of policies: use sdktest.Recording")
	case automationFormat:
		return errors.New("it has the calls of an automation: use sdktest.AutomationRecording")
	default:
		return fmt.Errorf("unknown recording format %d: update the SDK", found)
	}
	for {
		encoded, err := readDelimited(stream)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		call, err := decode(&d, encoded)
		if err != nil || !yield(call) {
			return err
		}
	}
}

// recordingDecoder keeps the state and the feeds that later calls refer to.
type recordingDecoder struct {
	parser
	states map[string]abi.State
	feeds  map[string]*abi.Feed
}

func (d *recordingDecoder) cycle(encoded []byte) (c *RecordedCycle, err error) {
	m := d.parse(encoded)
	c = &RecordedCycle{Policy: string(d.parse(m.bytes(cyclePolicy)).bytes(policyName)), Config: string(m.bytes(cycleConfig))}
	if c.Picture, err = abi.OpenPicture(m.bytes(cyclePicture)); err != nil {
		return nil, err
	}
	data := d.parse(m.bytes(cycleData))
	if len(m[cycleData]) > 0 {
		if c.Picture.Data, err = d.data(c.Policy, data); err != nil {
			return nil, err
		}
	}
	if len(m.bytes(cyclePlan)) == 0 {
		c.Fault = fmt.Sprintf("%s: %s", m.bytes(cycleFault), m.bytes(cycleCause))
		return c, d.err
	}
	if c.Plan, err = abi.DecodePlan(m.bytes(cyclePlan), c.Picture); err != nil {
		return nil, err
	}
	c.Plan.State = d.entries(data[dataChanges])
	return c, d.err
}

func (d *recordingDecoder) data(policy string, m message) (_ *abi.Data, err error) {
	if m.number(dataIsDelta) == 0 {
		delete(d.states, policy)
	}
	if d.states[policy], err = d.states[policy].With(d.entries(m[dataState])); err != nil {
		return nil, err
	}
	var feeds []*abi.Feed
	for _, encoded := range m[dataFeeds] {
		f := d.parse(encoded)
		name := string(f.bytes(feedName))
		if f.number(feedRepeated) == 0 {
			d.feeds[name] = abi.NewFeed(name, f.bytes(feedContent), 0)
		}
		if d.feeds[name] == nil {
			return nil, fmt.Errorf("the content of feed %.80q is missing", name)
		}
		feed := *d.feeds[name]
		feed.Updated = int64(f.number(feedUpdated))
		feeds = append(feeds, &feed)
	}
	return abi.NewData(d.states[policy], feeds...), nil
}

func (d *recordingDecoder) entries(list [][]byte) (entries []abi.Entry) {
	for _, encoded := range list {
		m := d.parse(encoded)
		entries = append(entries, abi.Entry{Key: string(m.bytes(entryKey)), Value: m.bytes(entryValue)})
	}
	return entries
}
