package client

import (
	"context"
	"errors"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Tail follows both streams like [Client.Logs], but of a long one it skips all but the last keep to 2*keep bytes. It
// first calls skipped, if it skips any.
func (c *Client) Tail(ctx context.Context, ref core.JobRef, keep uint64, skipped func(), each func(wire.OutputStream, []byte) error) error {
	request := &wire.LogsRequest{
		Ref: wire.FromJobRef(ref), Follow: true,
		StdoutOffset: c.tailOffset(ctx, ref, wire.OutputStream_OUTPUT_STREAM_STDOUT, max(keep, 1)),
		StderrOffset: c.tailOffset(ctx, ref, wire.OutputStream_OUTPUT_STREAM_STDERR, max(keep, 1)),
	}
	if request.StdoutOffset+request.StderrOffset > 0 {
		skipped()
	}
	return c.logs(ctx, request, each)
}

// tailOffset bisects, because agents do not report a stream's size. The read that follows reports any error.
func (c *Client) tailOffset(ctx context.Context, ref core.JobRef, which wire.OutputStream, keep uint64) uint64 {
	found := errors.New("found")
	hasData := func(offset uint64) bool {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		probe := &wire.LogsRequest{Ref: wire.FromJobRef(ref), Stream: which, StdoutOffset: offset, StderrOffset: offset}
		return c.logs(ctx, probe, func(wire.OutputStream, []byte) error { cancel(); return found }) == found
	}
	low, high := keep, 2*keep
	for high < 1<<62 && hasData(high) {
		low, high = high, 2*high
	}
	for high-low > keep {
		if middle := low + (high-low)/2; hasData(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low - keep
}
