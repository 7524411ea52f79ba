package console

import (
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	tailBytes    = 64 << 10
	writeTimeout = 30 * time.Second
)

// output streams a job's output as plain text: all that exists or, with "follow", its end until the job finishes.
// The parameter "stream" selects stdout or stderr, which otherwise arrive in no order. With "failure", it has only
// the lines around the job's first failure.
func output(r *request) error {
	ref, err := r.jobRef()
	if err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if r.http.URL.Query().Has("failure") {
		return outputAroundFailure(r, ref)
	}
	r.w.Header().Set("X-Accel-Buffering", "no") // for nginx
	stream, started := http.NewResponseController(r.w), false
	_, _ = stream.SetReadDeadline(time.Time{}), stream.SetWriteDeadline(time.Time{}) // a job may be silent for days
	write := func(from wire.OutputStream, data []byte) error {
		if only := r.Param("stream"); only != "" && (only == "stderr") != (from == wire.OutputStream_OUTPUT_STREAM_STDERR) {
			return nil
		}
		started = true
		_ = stream.SetWriteDeadline(time.Now().Add(writeTimeout))
		_, err := r.w.Write(data)
		return errors.Join(err, stream.Flush(), stream.SetWriteDeadline(time.Time{}))
	}
	if ctx := r.http.Context(); r.http.Form.Has("follow") {
		err = r.Caller.Client.Tail(ctx, ref, tailBytes, func() { r.w.Header().Set("Rowel-Truncated", "true") }, write)
	} else {
		err = r.Caller.Client.Logs(ctx, ref, wire.OutputStream_OUTPUT_STREAM_UNSPECIFIED, false, write)
	}
	if err != nil && started {
		_ = write(0, []byte("\n[rowel: "+err.Error()+"]\n"))
		if kind := core.KindOf(err); kind == core.Unavailable || kind == core.Unknown || kind == core.Denied {
			panic(http.ErrAbortHandler) // so that the page reconnects, after a denial with its renewed session
		}
		return nil
	}
	return err
}

func outputAroundFailure(r *request, ref core.JobRef) error {
	e, err := r.Caller.Client.Diagnose(r.ctx, ref)
	switch {
	case err != nil || e.Diagnosis == nil:
		return err
	case e.Diagnosis.OutputNote != "":
		return core.Errorf(core.NotFound, "%s", e.Diagnosis.OutputNote)
	}
	_, err = io.WriteString(r.w, e.Diagnosis.Output)
	return err
}
