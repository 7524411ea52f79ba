package pluginsource

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/rowelhq/rowel/core"
)

// responseTimeout bounds the wait for a server's first answer to a request.
const responseTimeout = time.Minute

func newTransport() *http.Transport {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.ResponseHeaderTimeout = responseTimeout
	return transport
}

// download gets a module, and the signature whose path has signatureSuffix appended.
func download(ctx context.Context, source string) (Artifact, error) {
	address, err := url.Parse(source)
	if err != nil || address.Host == "" {
		return Artifact{}, core.Errorf(core.Invalid, "invalid URL: use https://HOST/PATH")
	}
	client := &http.Client{Transport: newTransport()}
	defer client.CloseIdleConnections()
	module, err := get(ctx, client, address, core.MaxPluginBytes)
	if err != nil {
		return Artifact{}, err
	}
	address.Path += signatureSuffix
	if address.RawPath != "" {
		address.RawPath += signatureSuffix
	}
	signature, err := get(ctx, client, address, core.MaxPluginTextBytes)
	switch kind := core.KindOf(err); {
	case err != nil && kind != core.Invalid && kind != core.Denied:
		return Artifact{}, err
	case !bytes.HasPrefix(signature, []byte("untrusted comment:")): // for a missing file, servers also send 403 or a web page
		signature = nil
	}
	return Artifact{module, string(signature)}, nil
}

func get(ctx context.Context, client *http.Client, address *url.URL, limit int64) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if status := response.StatusCode; status != http.StatusOK {
		return nil, core.Errorf(kindOfStatus(status), "HTTP %d %s", status, http.StatusText(status))
	}
	return readAtMost(response.Body, limit)
}

func kindOfStatus(status int) core.Kind {
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return core.Denied
	case status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests:
		return core.Unavailable
	}
	return core.Invalid
}

func readAtMost(from io.Reader, limit int64) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(from, limit+1))
	if int64(len(content)) > limit {
		return nil, errTooLarge(limit)
	}
	return content, err
}
