package api

import (
	"connectrpc.com/connect"
	"github.com/klauspost/compress/gzip"
)

// fastGzip replaces a handler's gzip, whose default level takes several times as long as building a list of jobs.
func fastGzip() connect.HandlerOption {
	return connect.WithCompression("gzip",
		func() connect.Decompressor { return new(gzip.Reader) },
		func() connect.Compressor {
			w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
			return w
		})
}
