package rpc

import (
	"bytes"
	"io"
	"net/http"

	"connectrpc.com/connect"
)

// errorBodyClient reads the body of an error response before Connect does. If the connection is lost meanwhile, Connect
// would guess the error from the HTTP status, and take "job not found" for an unimplemented procedure.
type errorBodyClient struct{ connect.HTTPClient }

// Do implements connect.HTTPClient.
func (c errorBodyClient) Do(request *http.Request) (*http.Response, error) {
	response, err := c.HTTPClient.Do(request)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, MaxMessageBytes+1)) // Connect refuses the extra byte
	if err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}
