package api

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func TestCodecRepairsInvalidUTF8(t *testing.T) {
	messages := func(text string) []proto.Message {
		return []proto.Message{
			&wire.AgentHello{Node: &wire.RegisterNode{Os: text, Labels: map[string]string{text: "a", "b": text}}},
			&wire.Heartbeat{Lacks: []string{"", text}, Checks: []*wire.CheckReport{{Fault: text}}, Facts: []byte{0xff}},
		}
	}
	for i, message := range messages("caf\xe9") {
		data, err := textCodec{}.Marshal(message)
		got := message.ProtoReflect().New().Interface()
		if err := errors.Join(err, proto.Unmarshal(data, got)); err != nil || !proto.Equal(got, messages("caf\uFFFD")[i]) {
			t.Errorf("got %v, %v", got, err)
		}
	}
}
