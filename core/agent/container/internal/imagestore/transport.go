package imagestore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	maxAttempts  = 5           // of a request, and resumptions of a download
	maxRetryWait = time.Minute // between all attempts of a request
	maxRedirects = 10
)

// transport is HTTP for registries. It requires TLS except on loopback, gives up on a stalled transfer but not on a slow
// one, retries with backoff, and resumes a download that breaks.
type transport struct {
	inner    http.RoundTripper
	stall    time.Duration
	attempts int
}

// newConnections trusts the system's CAs and those in the files, and uses the proxies of the environment.
func newConnections(caFiles []string) (*http.Transport, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(caFiles) > 0 {
		if config.RootCAs, _ = x509.SystemCertPool(); config.RootCAs == nil {
			config.RootCAs = x509.NewCertPool()
		}
	}
	for _, path := range caFiles {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("containers.ca_files: %w; every user must be able to read it", err)
		}
		if !config.RootCAs.AppendCertsFromPEM(inputfile.Decode(text)) {
			return nil, fmt.Errorf("containers.ca_files: %s has no PEM certificate", path)
		}
	}
	// Without HTTP/2, each layer has a connection of its own, which is faster.
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: new(nameservice.Dialer).DialContext,
		TLSClientConfig: config, DisableCompression: true,
	}, nil
}

// stallError is the timeout after which a silent registry was given up.
type stallError time.Duration

func (e stallError) Error() string {
	return fmt.Sprintf("timed out: no data for %v", time.Duration(e))
}

// rateLimitError is HTTP 429 after all attempts.
type rateLimitError struct{ retryAfter time.Duration }

func (e rateLimitError) Error() string {
	if e.retryAfter > 0 {
		return fmt.Sprintf("rate limit exceeded (HTTP 429), retry after %v", e.retryAfter.Round(time.Second))
	}
	return "rate limit exceeded (HTTP 429)"
}

func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := checkRequest(request); err != nil {
		return nil, err
	}
	response, err := t.retry(request)
	if err == nil && request.Method == http.MethodGet && response.StatusCode == http.StatusOK {
		response.Body = &resumingBody{ReadCloser: response.Body, transport: t, request: request}
	}
	return response, err
}

func checkRequest(request *http.Request) error {
	if request.URL.Scheme != "https" && !isLoopback(request.URL.Host) {
		return fmt.Errorf("plain HTTP to %s refused: only loopback registries work without TLS", request.URL.Host)
	}
	if request.Response != nil && request.Method == http.MethodPost {
		return errors.New("redirect of a request with credentials refused")
	}
	for n := 0; request.Response != nil && request.Response.Request != nil; n++ {
		if request = request.Response.Request; n == maxRedirects {
			return errors.New("too many redirects")
		}
	}
	return nil
}

func (t *transport) retry(request *http.Request) (*http.Response, error) {
	backoff, left := retry.New(time.Second, 16*time.Second, retry.HalfJitter), maxRetryWait
	busy := []int{
		http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusBadGateway,
		http.StatusServiceUnavailable, http.StatusGatewayTimeout,
	}
	for attempt := 1; ; attempt++ {
		response, err := t.send(request)
		if err == nil && !slices.Contains(busy, response.StatusCode) ||
			err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
			return response, err
		}
		asked := retryAfter(response)
		wait := max(backoff.Next(), asked)
		last := attempt >= t.attempts || wait > left || request.Body != nil
		if last && (err != nil || response.StatusCode != http.StatusTooManyRequests) {
			return response, err
		}
		if err == nil {
			_ = response.Body.Close()
		}
		if last {
			return nil, rateLimitError{asked}
		}
		if left -= wait; !retry.Sleep(request.Context(), wait) {
			return nil, context.Cause(request.Context())
		}
	}
}

func retryAfter(response *http.Response) time.Duration {
	if response == nil {
		return 0
	}
	text := response.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(text); err == nil {
		return time.Until(date)
	}
	return 0
}

// send makes one attempt, which is cancelled when the header or a read of the body takes too long.
func (t *transport) send(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	timer := time.AfterFunc(t.stall, func() { cancel(stallError(t.stall)) })
	defer timer.Stop()
	response, err := t.inner.RoundTrip(request.WithContext(ctx))
	if err != nil {
		cancel(err)
		return nil, context.Cause(ctx)
	}
	response.Body = &watchedBody{ReadCloser: response.Body, timer: timer, stall: t.stall, cancel: cancel}
	return response, nil
}

type watchedBody struct {
	io.ReadCloser
	timer  *time.Timer
	stall  time.Duration
	cancel context.CancelCauseFunc // a read then fails with the cause
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.stall)
	defer b.timer.Stop()
	return b.ReadCloser.Read(p)
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}

// resumingBody asks for the rest of a body that breaks, if the last request has brought some of it.
type resumingBody struct {
	io.ReadCloser
	transport       *transport
	request         *http.Request
	read, resumedAt int64
	resumptions     int
}

func (b *resumingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	if err != nil && err != io.EOF && b.read > b.resumedAt && b.resumptions < b.transport.attempts-1 && b.resume() {
		return n, nil
	}
	return n, err
}

func (b *resumingBody) resume() bool {
	b.resumedAt = b.read
	b.resumptions++
	request := b.request.Clone(b.request.Context())
	request.Header.Set("Range", fmt.Sprintf("bytes=%d-", b.read))
	response, err := b.transport.retry(request)
	if err != nil {
		return false
	}
	continues := response.StatusCode == http.StatusPartialContent &&
		strings.HasPrefix(response.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", b.read))
	if response.StatusCode == http.StatusOK { // the server ignores ranges
		_, err = io.CopyN(io.Discard, response.Body, b.read)
		continues = err == nil
	}
	if continues {
		b.ReadCloser, response.Body = response.Body, b.ReadCloser
	}
	_ = response.Body.Close()
	return continues
}
