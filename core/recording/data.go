package recording

import (
	"fmt"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// recorded is the state and the feeds that a recording holds so far. Later calls hold only the differences.
type recorded struct {
	states map[string]abi.State // by policy name
	feeds  map[string]*abi.Feed
}

func newRecorded() *recorded {
	return &recorded{states: map[string]abi.State{}, feeds: map[string]*abi.Feed{}}
}

// encode returns the data of the next call. It copies no content.
func (r *recorded) encode(policy string, data *abi.Data, changes []abi.Entry) *wire.RecordedData {
	earlier, isDelta := r.states[policy]
	r.states[policy] = data.State()
	m := &wire.RecordedData{StateIsDelta: isDelta, State: fromEntries(data.State().ChangesSince(earlier)), Changes: fromEntries(changes)}
	for _, feed := range data.Feeds() {
		next := &wire.RecordedFeed{Name: feed.Name, UpdatedUnixMilli: feed.Updated, Content: feed.Content}
		if last := r.feeds[feed.Name]; last != nil && last.Version == feed.Version {
			next.Content, next.Unchanged = nil, true
		}
		r.feeds[feed.Name], m.Feeds = &abi.Feed{FeedInfo: feed.FeedInfo}, append(m.Feeds, next)
	}
	return m
}

// decode is the inverse of encode.
func (r *recorded) decode(policy string, m *wire.RecordedData) (*abi.Data, error) {
	if m == nil {
		return nil, nil
	}
	if !m.GetStateIsDelta() {
		delete(r.states, policy)
	}
	state, err := r.states[policy].With(toEntries(m.GetState()))
	if err != nil {
		return nil, err
	}
	r.states[policy] = state
	var feeds []*abi.Feed
	for _, f := range m.GetFeeds() {
		if !f.GetUnchanged() {
			r.feeds[f.GetName()] = abi.NewFeed(f.GetName(), f.GetContent(), 0)
		}
		if r.feeds[f.GetName()] == nil {
			return nil, fmt.Errorf("the content of feed %.80q is missing", f.GetName())
		}
		feed := *r.feeds[f.GetName()]
		feed.Updated = f.GetUpdatedUnixMilli()
		feeds = append(feeds, &feed)
	}
	return abi.NewData(state, feeds...), nil
}

// DifferentKeys returns the state keys, sorted, that a recorded call and a list of changes write differently.
func DifferentKeys(call *wire.RecordedCycle, changes []abi.Entry) (keys []string) {
	then := map[string]string{}
	for _, entry := range call.GetData().GetChanges() {
		then[string(entry.GetKey())] = string(entry.GetValue())
	}
	for _, entry := range changes {
		if value, written := then[entry.Key]; !written || value != string(entry.Value) {
			keys = append(keys, entry.Key)
		}
		delete(then, entry.Key)
	}
	for key := range then {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

func fromEntries(entries []abi.Entry) []*wire.StateEntry {
	converted := make([]core.StateEntry, len(entries))
	for i, entry := range entries {
		converted[i] = core.StateEntry(entry)
	}
	return wire.FromStateEntries(converted)
}

func toEntries(messages []*wire.StateEntry) (entries []abi.Entry) {
	for _, entry := range wire.ToStateEntries(messages) {
		entries = append(entries, abi.Entry(entry))
	}
	return entries
}
