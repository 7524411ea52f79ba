package recording

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A file is a zstd stream of protobuf messages, each behind its length: a RecordingHeader, then
// RecordedCycles. Neighbouring pictures are much alike, so the compressor has to see the one
// before: the window is larger than all but the largest picture.
const (
	format   = 1 // of a recording of policies
	window   = 8 << 20
	maxBytes = 256 << 20 // of one message, when a file is read
)

// automationFormat marks a recording of an automation, so that older readers refuse it.
const automationFormat = 2

// Writer writes a recording.
type Writer struct {
	to      *counter
	encoder *zstd.Encoder
}

// NewWriter begins a recording of policies.
func NewWriter(to io.Writer) (*Writer, error) { return newWriter(to, format) }

// NewAutomationWriter begins a recording of an automation.
func NewAutomationWriter(to io.Writer) (*Writer, error) { return newWriter(to, automationFormat) }

func newWriter(to io.Writer, format uint32) (*Writer, error) {
	w := &Writer{to: &counter{to: to}}
	var err error
	w.encoder, err = zstd.NewWriter(w.to, zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, fmt.Errorf("begin a recording: %w", err)
	}
	return w, w.write(&wire.RecordingHeader{Format: format})
}

// Write adds a call. What was written can be read from then on, whatever becomes of the writer.
func (w *Writer) Write(call *wire.RecordedCycle) error { return w.write(call) }

func (w *Writer) write(message proto.Message) error {
	_, err := protodelim.MarshalTo(w.encoder, message)
	if err == nil {
		err = w.encoder.Flush()
	}
	if err != nil {
		return fmt.Errorf("write a recording: %w", err)
	}
	return nil
}

// Size returns how many bytes the file has so far.
func (w *Writer) Size() int64 { return w.to.bytes }

// Close ends the recording. The underlying writer stays open.
func (w *Writer) Close() error {
	if err := w.encoder.Close(); err != nil {
		return fmt.Errorf("end the recording: %w", err)
	}
	return nil
}

type counter struct {
	to    io.Writer
	bytes int64
}

func (c *counter) Write(b []byte) (int, error) {
	n, err := c.to.Write(b)
	c.bytes += int64(n)
	return n, err
}

// Reader reads a recording. The caller closes it.
type Reader struct {
	decoder *zstd.Decoder
	from    *bufio.Reader
	calls   int

	recorded *recorded
	data     *abi.Data // of the last call
}

// NewReader opens a recording. What is none gives an Invalid error.
func NewReader(from io.Reader) (*Reader, error) {
	decoder, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(window))
	if err != nil {
		return nil, core.Errorf(core.Invalid, "open the recording: %w", err)
	}
	r := &Reader{decoder: decoder, from: bufio.NewReader(decoder), recorded: newRecorded()}
	var header wire.RecordingHeader
	switch err := protodelim.UnmarshalFrom(r.from, &header); {
	case err != nil:
		r.Close()
		return nil, core.Errorf(core.Invalid, "not a recording from rowel plugin record: %w", err)
	case header.GetFormat() != format && header.GetFormat() != automationFormat:
		r.Close()
		return nil, core.Errorf(core.Invalid, "the recording has format %d, this version of Rowel reads up to %d",
			header.GetFormat(), automationFormat)
	}
	return r, nil
}

// Next returns the next call, io.EOF after the last, or an Invalid error where the file is damaged
// or was cut short.
func (r *Reader) Next() (*wire.RecordedCycle, error) {
	call := &wire.RecordedCycle{}
	err := protodelim.UnmarshalOptions{MaxSize: maxBytes}.UnmarshalFrom(r.from, call)
	if errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, io.EOF
	}
	if err == nil {
		r.data, err = r.recorded.decode(call.GetPolicy().GetName(), call.GetData())
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "the recording is corrupt or truncated after %d cycles: %w", r.calls, err)
	}
	r.calls++
	return call, nil
}

// Data returns the state and the feeds of the call that Next returned last, or nil if it had none.
func (r *Reader) Data() *abi.Data { return r.data }

// Close frees the reader. What it read from stays open.
func (r *Reader) Close() { r.decoder.Close() }
