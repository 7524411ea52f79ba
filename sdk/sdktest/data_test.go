package sdktest

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestCallsShareStateAndParseAFeedOnce(t *testing.T) {
	parses := 0
	cache := sdk.FeedCache[[]byte]{Parse: func(content []byte) ([]byte, error) { parses++; return content, nil }}
	note := func(d *abi.Data) {
		letter, err := cache.Get(d, "letter")
		if errors.Is(err, sdk.ErrNoFeed) {
			letter = []byte("-")
		}
		d.Set("seen", append(d.Get("seen"), letter...))
	}
	data, inputs := new(abi.Data), []string{"state", "feed:letter"}
	policy := sdk.Policy{Inputs: inputs, Schedule: func(c *sdk.Cycle) { note(c.Data) }}
	Propose(t, New().Data(data), policy, "")
	Propose(t, New().Data(data.PutFeed("letter", []byte("a"), Now)), policy, "")
	policy.Run(New().Data(data).Picture()) // commits nothing
	for _, answer := range []abi.AdmissionAnswer{sdk.Reject("no"), sdk.Accept()} {
		rule := sdk.Admission{Inputs: inputs, Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer { note(r.Data); return answer }}
		Admit(t, rule, "", abi.AdmissionRequest{Data: data.PutFeed("letter", []byte("b"), Now)})
	}
	if got := string(data.Get("seen")); got != "-ab" || parses != 2 {
		t.Errorf("saw %q in %d parses", got, parses)
	}
}

// FuzzState compares the state with a map. Each pair of bytes is a key and the size of its value.
func FuzzState(f *testing.F) {
	f.Add([]byte("b\x01a\x02c\x01"), []byte("a\x00b\x02b\x01d\x01c\x03"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		data, model := new(abi.Data), map[string]int{}
		for _, writes := range [][]byte{first, second} {
			data = data.Clone()
			earlier := data.State()
			for ; len(writes) > 1; writes = writes[2:] {
				data.Set(string(writes[:1]), make([]byte, writes[1]))
				model[string(writes[:1])] = int(writes[1])
			}
			maps.DeleteFunc(model, func(_ string, size int) bool { return size == 0 })
			changes := data.State().ChangesSince(earlier)
			state, err := earlier.With(changes)
			if err != nil || len(changes) != len(data.Changes()) || state.Size()+data.Free() != abi.MaxStateSize ||
				!slices.Equal(data.Keys(""), slices.Sorted(maps.Keys(model))) {
				t.Fatalf("state %v, want %v: %v", state, model, err)
			}
			for key, size := range model {
				if len(state.Get(key)) != size {
					t.Fatalf("key %q has %d bytes, want %d", key, len(state.Get(key)), size)
				}
			}
		}
	})
}

// FuzzRecording reads arbitrary messages from an uncompressed Zstandard block.
func FuzzRecording(f *testing.F) {
	delimited := func(b []byte) []byte { return append(binary.AppendUvarint(nil, uint64(len(b))), b...) }
	picture := New().Nodes(1, 1, 1).Picture()
	encoded := make([]byte, picture.Size())
	picture.Encode(encoded)
	seed := append([]byte{2, 8, 1}, delimited(slices.Concat([]byte("\x7a\x0d\x12\x06\x0a\x01k\x12\x01v\x1a\x03\x0a\x01f\x42"), delimited(encoded)))...)
	f.Add(seed)
	f.Add(seed[:40])
	f.Fuzz(func(t *testing.T, messages []byte) {
		frame := binary.LittleEndian.AppendUint32([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, 0x68}, uint32(len(messages))<<3|1)[:9]
		value := ""
		err := readRecording(append(frame, messages...), func(c *RecordedCycle) bool {
			value = string(c.Picture.Data.Get("k"))
			return true
		})
		if slices.Equal(messages, seed) && (err != nil || value != "v") {
			t.Errorf("the seed has the value %q: %v", value, err)
		}
	})
}
