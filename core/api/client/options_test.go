package client_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func TestOnlyTheExpectedClusterIsTrusted(t *testing.T) {
	server, other := startWithTLS(), startWithTLS()
	defer server.stop()
	defer other.stop()
	token := client.WithToken(server.token("alice") + "\n") // as read from a file
	ca := func(cluster string, of *controller) client.Option {
		return client.WithTLS(must(client.LoadTLS(cluster, client.TLSFiles{CA: filepath.Join(of.dir, "ca.pem")})))
	}
	for _, tc := range []struct {
		name    string
		options []client.Option
		trusted bool
	}{
		{"token", []client.Option{token}, true},
		{"token and CA", []client.Option{token, ca("prod", server)}, true},
		{"any cluster name", []client.Option{token, ca("", server)}, true},
		{"wrong cluster name", []client.Option{token, ca("test", server)}, false},
		{"wrong CA", []client.Option{ca("prod", other), token}, false},
		{"token of another CA", []client.Option{client.WithToken(other.token("alice"))}, false},
	} {
		c := must(client.New([]string{server.address}, append(tc.options, client.WithRetryTimeout(time.Millisecond))...))
		_, err := c.Tokens(t.Context())
		c.Close()
		if (err == nil) != tc.trusted || err != nil && !strings.Contains(err.Error(), "TLS verification of the controller") {
			t.Errorf("%s: error %v, want trusted = %v", tc.name, err, tc.trusted)
		}
	}
}

func TestMalformedTokenDoesNotFallBackToPlaintext(t *testing.T) {
	for _, token := range []string{"", "hunter2"} {
		_, err := client.New([]string{"127.0.0.1:0"}, client.WithToken(token))
		if core.KindOf(err) != core.Invalid || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("token %q: %v, want an Invalid error without the token", token, err)
		}
	}
}

func TestLoadTLSNamesTheBadFile(t *testing.T) {
	server := startWithTLS()
	defer server.stop()
	t.Chdir(server.dir)
	for files, want := range map[client.TLSFiles]string{
		{}:                               "set CA",
		{CA: "ca.pem", Key: "alice.key"}: "both Cert and Key",
		{CA: "missing.pem"}:              "missing.pem",
		{CA: "alice.key"}:                "alice.key",
		{CA: "ca.pem", Cert: "alice.pem", Key: "ctl-1.key"}: "ctl-1.key",
	} {
		_, err := client.LoadTLS("prod", files)
		if core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want an Invalid error with %q", files, err, want)
		}
	}
}
