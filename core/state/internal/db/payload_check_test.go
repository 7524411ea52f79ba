package db

import (
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func encodedVariables(values []string) (encoded []byte) {
	for _, value := range values {
		encoded = protowire.AppendString(append(encoded, fieldTag(environmentField)), value)
	}
	return encoded
}

func wantSameAsFullCheck(t *testing.T, c *fieldChecker, encoded []byte) (valid bool) {
	t.Helper()
	size, err := c.check(environmentField, encoded)
	wantSize, wantErr := new(fieldChecker).checkAll(environmentField, encoded)
	if size != wantSize || (err == nil) != (wantErr == nil) {
		t.Fatalf("%q after %q: got %d, %v; want %d, %v", encoded, c.verified, size, err, wantSize, wantErr)
	}
	return err == nil
}

func FuzzFieldChecker(f *testing.F) {
	f.Add(encodedVariables([]string{"A=1", "B=2", "C=3"}), encodedVariables([]string{"A=1", "B=22", "C=3"}))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var c fieldChecker
		wantSameAsFullCheck(t, &c, first)
		wantSameAsFullCheck(t, &c, second)
	})
}

func TestCheckerSkipsNothingThatDiffers(t *testing.T) {
	random, outcomes := rand.New(rand.NewPCG(1, 1)), map[bool]int{}
	texts := []string{"", "A=b", "é", "\x1a\x01x", "\x1a", strings.Repeat("\x1a\x02", 80)} // some look like encodings
	for range 300 {
		var c fieldChecker
		values := make([]string, 1+random.IntN(30))
		for i := range values {
			values[i] = texts[random.IntN(len(texts))]
		}
		for range 30 {
			at := random.IntN(len(values))
			encoded := encodedVariables(slices.Concat(values[:at], texts[random.IntN(len(texts)):][:1], values[at+random.IntN(2):]))
			if random.IntN(2) == 0 {
				encoded[random.IntN(len(encoded))] = []byte{0, 1, 2, 0x1a, 0xc3}[random.IntN(5)]
			}
			outcomes[wantSameAsFullCheck(t, &c, encoded[:len(encoded)-random.IntN(8)/7])]++
		}
	}
	if outcomes[true] < 1000 || outcomes[false] < 1000 {
		t.Errorf("too few cases of one outcome: %v", outcomes)
	}
}

func TestScriptsAndArgumentsInASnapshotAreChecked(t *testing.T) {
	script, argument := fieldTag(scriptField), fieldTag(argvField)
	for name, c := range map[string]struct {
		field   int
		encoded []byte
		valid   bool
	}{
		"a binary script":   {scriptField, []byte{script, 1, 0xff}, true},
		"an empty one":      {scriptField, []byte{script, 0}, false},
		"two":               {scriptField, []byte{script, 1, 'a', script, 1, 'b'}, false},
		"an argument":       {argvField, []byte{argument, 1, 'a'}, true},
		"a binary argument": {argvField, []byte{argument, 1, 0xff}, false},
		"another field":     {argvField, []byte{script, 1, 'a'}, false},
	} {
		_, err := new(fieldChecker).check(c.field, c.encoded)
		if (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzReadPayload(f *testing.F) {
	f.Add([]byte("\x0a\x02#!"), []byte("\x12\x00"), []byte("\x1a\x03A=b"), uint64(0))
	f.Fuzz(func(t *testing.T, script, argv, environment []byte, base uint64) {
		m := &wire.StoredPayload{Fields: []*wire.StoredText{{Data: script}, {Data: argv, Shared: true}, {Data: environment, Base: base}}}
		var stored StoredPayload
		if NewPayloadCodec().Read(&stored, m, newJobTable()) != nil {
			return
		}
		encoded, err := proto.Marshal(wire.FromPayload(stored.Unpack()))
		if err != nil || sha256.Sum256(encoded) != stored.Hash || stored.Unpack().Size() != int(stored.bytes) {
			t.Fatalf("the payload differs from its encoding; error: %v", err)
		}
	})
}
