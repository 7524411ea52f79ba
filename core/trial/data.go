package trial

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// newData returns an empty state with feeds, which a plugin with these inputs must be able to read.
func newData(feeds map[string][]byte, inputs []string) (*abi.Data, error) {
	data := new(abi.Data)
	for name, content := range feeds {
		if !abi.DeclaresFeed(inputs, name) {
			return nil, fmt.Errorf("unused feed %s: the plugin declares the inputs %q", name, inputs)
		}
		data.PutFeed(name, content, synthetic.Now)
	}
	return data, nil
}

// plan calls the policy with the trial's state and feeds, which it leaves unchanged.
func (t *trial) plan(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	withData := *picture
	withData.Data = t.data
	return t.plugin.Cycle(ctx, &withData)
}

// testData and testReply are sdktest.QuestionData and sdktest.Reply. The format must not change.
type (
	testData struct {
		State [][2][]byte `json:"state"`
		Feeds []abi.Feed  `json:"feeds"`
	}
	testReply struct {
		Answer  []byte      `json:"answer"`
		Changes [][2][]byte `json:"changes"`
	}
)

// answerWithData answers a test's request, and adds the state changes if it brings data.
func (s *Subject) answerWithData(ctx context.Context, q testRequest) ([]byte, error) {
	if q.Data == nil {
		return s.answer(ctx, q, nil)
	}
	var entries []abi.Entry
	for _, pair := range q.Data.State {
		entries = append(entries, abi.Entry{Key: string(pair[0]), Value: pair[1]})
	}
	state, err := abi.State{}.With(entries)
	if err != nil {
		return nil, err
	}
	data := abi.NewData(state)
	for _, feed := range q.Data.Feeds {
		data.PutFeed(feed.Name, feed.Content, feed.Updated)
	}
	var reply testReply
	if reply.Answer, err = s.answer(ctx, q, data); err != nil {
		return nil, err
	}
	for _, change := range data.Changes() {
		reply.Changes = append(reply.Changes, [2][]byte{[]byte(change.Key), change.Value})
	}
	return json.Marshal(reply)
}
