package rpc

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"connectrpc.com/connect"
)

const (
	// IdempotencyHeader carries the idempotency key of a write from any HTTP client.
	IdempotencyHeader = "Idempotency-Key"

	// keyParameter and the key follow the content type of a write from this package, which every agent passes on.
	keyParameter = "; idempotency-key="

	// unreadHeader marks an error that says nothing about an earlier attempt of the same request.
	unreadHeader = "Rowel-Request-Unread"
)

type idempotencyKey struct{}

// WithKey returns a context whose requests carry an idempotency key of letters and digits, unless that is empty.
func WithKey(ctx context.Context, key string) context.Context {
	if key == "" {
		return ctx
	}
	return context.WithValue(ctx, idempotencyKey{}, key)
}

// CutKey removes the idempotency key from a content type and returns it, or "".
func CutKey(header http.Header) string {
	contentType, key, found := strings.Cut(header.Get("Content-Type"), keyParameter)
	if found {
		header.Set("Content-Type", contentType)
	}
	return key
}

// keyedClient adds the caller's credentials to a request, and the key in its context to its content type.
type keyedClient struct {
	*http.Client
	*credentials
}

// Do implements connect.HTTPClient.
func (c keyedClient) Do(request *http.Request) (*http.Response, error) {
	c.setHeaders(request.Header)
	key, keyed := request.Context().Value(idempotencyKey{}).(string)
	if !keyed {
		return c.Client.Do(request)
	}
	request = request.Clone(request.Context())
	request.Header.Set("Content-Type", request.Header.Get("Content-Type")+keyParameter+key)
	response, err := c.Client.Do(request)
	if err != nil {
		return nil, err
	}
	CutKey(response.Header) // the refusal of a stream repeats the request's content type
	if response.StatusCode == http.StatusUnsupportedMediaType {
		response.StatusCode = http.StatusNotFound // which Connect calls unimplemented
	}
	return response, nil
}

// Unread returns the status of a refusal that was made before the request's idempotency key was looked up.
func Unread(err error) error {
	err = ToStatus(err)
	if status, ok := errors.AsType[*connect.Error](err); ok {
		status.Meta().Set(unreadHeader, "true")
	}
	return err
}

// IsUnread reports whether a status was made by Unread.
func IsUnread(err error) bool {
	status, ok := errors.AsType[*connect.Error](err)
	return ok && status.Meta().Get(unreadHeader) != ""
}
