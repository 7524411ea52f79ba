package history

import (
	"errors"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// The options are valid, so neither constructor fails. Each frame has a checksum.
var (
	compressor = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithZeroFrames(true))
		return e
	})
	decompressor = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(256<<20))
		return d
	})
)

func compress(data []byte) []byte { return compressor().EncodeAll(data, nil) }

func decompress(value []byte) ([]byte, error) {
	if len(value) == 0 {
		return nil, errors.New("a compressed value is missing")
	}
	return decompressor().DecodeAll(value, nil)
}
