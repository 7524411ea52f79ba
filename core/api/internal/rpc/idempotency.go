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

	// KeyPrefix and the key precede the procedure in the URL of a write from this package. An older controller would
	// ignore the header, and an older agent drops it. With the prefix they answer 404, so a request with a key is never
	// applied without leaving a receipt.
	KeyPrefix = "/key/"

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

// IsKeyUnsupported reports whether a request failed because the cluster is too old for the context's key.
func IsKeyUnsupported(ctx context.Context, err error) bool {
	return ctx.Value(idempotencyKey{}) != nil && connect.CodeOf(err) == connect.CodeUnimplemented
}

// CutKey splits a URL path into its idempotency key, if any, and the procedure.
func CutKey(path string) (key, procedure string) {
	rest, found := strings.CutPrefix(path, KeyPrefix)
	if end := strings.IndexByte(rest, '/'); found && end > 0 {
		return rest[:end], rest[end:]
	}
	return "", path
}

// keyedClient moves the key from a request's context into its URL.
type keyedClient struct{ *http.Client }

// Do implements connect.HTTPClient.
func (c keyedClient) Do(request *http.Request) (*http.Response, error) {
	if key, ok := request.Context().Value(idempotencyKey{}).(string); ok {
		url := *request.URL
		url.Path = strings.Replace(url.Path, "/rowel.v1.", KeyPrefix+key+"/rowel.v1.", 1)
		request = request.WithContext(request.Context())
		request.URL = &url
	}
	return c.Client.Do(request)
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
