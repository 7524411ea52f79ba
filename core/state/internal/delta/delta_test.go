package delta

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"weak"
)

func noise(seed byte, size int) []byte {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(content) // never fails
	return content
}

// roundTrip passes contents through a Packer, an Encoder and a Decoder, and returns the bytes of the records.
func roundTrip(t *testing.T, contents ...[]byte) (size int) {
	t.Helper()
	var packer Packer
	var encoder, fromWhole Encoder
	var decoder Decoder
	for i, content := range contents {
		packed := packer.Pack(Owner{}, content)
		record, other := encoder.Encode(Owner{}, packed), fromWhole.Encode(Owner{}, Whole(content))
		if record.Base != other.Base || record.Shared != other.Shared || !bytes.Equal(record.Data, other.Data) {
			t.Fatalf("the record of text %d depends on how it is stored", i)
		}
		size += len(record.Data)
		decoded, got, err := decoder.Decode(record)
		if err != nil || !bytes.Equal(got, content) || decoded.String() != string(content) || packed.String() != string(content) {
			t.Fatalf("text %d came back changed; error: %v", i, err)
		}
	}
	return size
}

func TestDriftingTextsStaySmall(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	contents := [][]byte{noise(0, 16<<10)}
	for i := range 200 {
		next := slices.Clone(contents[i])
		copy(next[random.IntN(len(next)):], noise(byte(i+1), 400))
		contents = append(contents, next)
	}
	if each := roundTrip(t, contents...) / len(contents); each > 2048 {
		t.Errorf("a text takes %d bytes", each)
	}
}

func TestOwnersShareNothing(t *testing.T) {
	var encoder Encoder
	secret := Whole(noise(0, 4096))
	for _, owner := range []Owner{{User: "ann", UID: 1}, {User: "bob", UID: 1}, {User: "ann", UID: 2}} {
		if record := encoder.Encode(owner, secret); record.Base != 0 {
			t.Errorf("the first text of %v has a base", owner)
		}
		if record := encoder.Encode(owner, secret); len(record.Data) != 0 {
			t.Errorf("the second text of %v is not shared", owner)
		}
	}
}

func TestBaseIsFreedWithItsLastText(t *testing.T) {
	var packer Packer
	pointer := weak.Make(packer.Pack(Owner{}, noise(0, 4096)).base)
	runtime.GC()
	if pointer.Value() != nil {
		t.Error("the packer keeps the base")
	}
	runtime.KeepAlive(&packer)
}

func TestDecodeRefusesInvalidRecords(t *testing.T) {
	for name, record := range map[string]Record{
		"unknown base":      {Base: maxDepth + 2},
		"long chain":        {Base: maxDepth + 1, Shared: true},
		"truncated literal": {Base: 1, Data: []byte{4, 'a'}},
		"no offset":         {Base: 1, Data: []byte{3}},
		"copy past the end": {Base: 1, Data: appendCopy(nil, 2, 3)},
		"huge copy":         {Base: 1, Data: appendCopy(nil, 0, 1<<40)},
		"broken operation":  {Base: 1, Data: []byte{0x80}},
	} {
		var decoder Decoder
		chain := Record{Data: []byte("base"), Shared: true}
		for range maxDepth + 1 {
			if _, _, err := decoder.Decode(chain); err != nil {
				t.Fatal(err)
			}
			chain.Base, chain.Data = chain.Base+1, nil
		}
		if _, _, err := decoder.Decode(record); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	f.Add(noise(0, 300), []byte("x"), noise(1, 200))
	f.Add(bytes.Repeat([]byte("ab"), 100), []byte{}, bytes.Repeat([]byte("a"), 150))
	f.Fuzz(func(t *testing.T, a, b, c []byte) {
		roundTrip(t, slices.Concat(a, c), slices.Concat(a, b, c), slices.Concat(c, b, a), slices.Concat(b, a, b, c, b, a), a, b, c)
	})
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("a base"), appendLiteral(appendCopy(nil, 2, 4), []byte("ment")), uint64(1))
	f.Fuzz(func(t *testing.T, base, delta []byte, number uint64) {
		var decoder Decoder
		for _, record := range []Record{{Data: base, Shared: true}, {Base: 1, Data: delta, Shared: true}, {Base: number, Data: delta}} {
			if text, content, err := decoder.Decode(record); err == nil && text.String() != string(content) {
				t.Fatal("the text differs from its content")
			}
		}
	})
}

func TestCopyStaysInsideItsBase(t *testing.T) {
	for part, valid := range map[[2]byte]bool{{0, 3}: true, {2, 1}: true, {3, 0}: true, {2, 2}: false, {4, 0}: false, {100, 1}: false} {
		x, offset, length := expander{content: []byte("abc")}, part[0], part[1]
		if err := x.patch([]byte{length<<1 | 1, offset}); (err == nil) != valid {
			t.Errorf("%d bytes from offset %d: %v", length, offset, err)
		}
	}
}
