package plugin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"unicode/utf8"

	"github.com/rowelhq/rowel/sdk/abi"
)

// callJSON makes one call with a JSON request and response. err is set if ctx is done, or the plugin is closed or of
// another kind. Every other failure, including an open circuit breaker, is returned as fault.
//
// A call without a fault commits its state changes to the request's Data. An open circuit breaker admits trial calls
// with backoff, and closes when one succeeds.
func (p *Plugin) callJSON(
	ctx context.Context, kind string, mode callMode, request, answer any, check func() error,
) (fault, err error) {
	if p.manifest.Kind != kind {
		return nil, fmt.Errorf("plugin %s %s has the wrong kind: expected %s, got %s",
			p.manifest.Name, p.manifest.Version, kind, p.manifest.Kind)
	}
	trial := mode != probing && p.Open()
	if trial && !p.breaker.admitTrial(mode) {
		last := p.Stats().LastStrike.Cause
		return faultf(FaultOpen, "circuit breaker open: the plugin has failed too often; last fault: %s", last), nil
	}

	// Call the guest, and validate its response.
	buffer := requestBuffers.Get().(*bytes.Buffer)
	defer requestBuffers.Put(buffer)
	text, err := encodeRequest(buffer, request)
	if err != nil {
		return nil, fmt.Errorf("write the request for plugin %s: %w", p.manifest.Name, err)
	}
	data := dataOf(request).Select(p.manifest.Inputs)
	err = p.invoke(ctx, mode, func(ctx context.Context, i *instance) error {
		p.imports.data = data
		if err := i.writeBytes(ctx, text); err != nil {
			return err
		}
		maxResponse := min(p.limits.Verdict+extraAnswerBytes(request, len(text)), maxMemory-1)
		response, err := i.call(ctx, i.work, uint32(maxResponse), uint64(len(text)))
		if err != nil {
			return err
		}
		if err := decodeStrictly(response, answer); err != nil {
			return &Fault{FaultMalformed, err}
		}
		if err := check(); err != nil {
			return &Fault{FaultMalformed, err}
		}
		return nil
	})
	if ctx.Err() != nil || errors.Is(err, ErrClosed) {
		return nil, err
	}
	if err != nil {
		return err, nil
	}

	dataOf(request).Commit(data.Changes())
	if trial {
		p.Reset()
	}
	return nil, nil
}

var requestBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// encodeRequest returns a request's JSON in the buffer's memory. A script's <, > and & stay unescaped, which guests
// read faster.
func encodeRequest(buffer *bytes.Buffer, request any) ([]byte, error) {
	buffer.Reset()
	encoder := json.NewEncoder(buffer)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(request)
	return bytes.TrimSuffix(buffer.Bytes(), []byte("\n")), err
}

// decodeStrictly decodes a response. It refuses unknown fields, so that a misspelt one is not silently ignored.
func decodeStrictly(src []byte, to any) error {
	const accepted = `{"verdict":"` + abi.VerdictAccept + `"}` // the most common response, which needs no decoder
	if answer, ok := to.(*abi.AdmissionAnswer); ok && string(src) == accepted {
		answer.Verdict = abi.VerdictAccept
		return nil
	}
	if !utf8.Valid(src) {
		return errors.New("the response is not valid UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(src))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(to); err != nil {
		return fmt.Errorf("invalid JSON in the response: %s", shorten(err.Error()))
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("trailing data after the response's JSON")
	}
	return nil
}

// checkReason validates the reason that a guest gives for a verdict, and removes its control characters.
func checkReason(text *string, needed bool, verdict string) error {
	if needed && *text == "" {
		return fmt.Errorf("verdict %s requires a reason", verdict)
	}
	if len(*text) > abi.MaxSentence {
		return fmt.Errorf("reason too long: %d bytes, the limit is %d", len(*text), abi.MaxSentence)
	}
	*text = printable(*text)
	return nil
}
