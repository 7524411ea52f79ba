package state

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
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

func FuzzFieldChecker(f *testing.F) {
	f.Add(encodedVariables([]string{"A=1", "B=2", "C=3"}), encodedVariables([]string{"A=1", "B=22", "C=3"}))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var c fieldChecker
		wantSameAsFullCheck(t, &c, first)
		wantSameAsFullCheck(t, &c, second)
	})
}
