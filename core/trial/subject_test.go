package trial

import (
	"context"
	"net/http/httptest"
	"testing"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// The policy that the test names would panic.
func TestCompiledPolicyAnswersItsTests(t *testing.T) {
	subject, err := NewSubject(t.Context(), "backfill.wasm", plugin.Embedded(), config(t))
	if err != nil {
		t.Fatal(err)
	}
	defer subject.Close(context.Background())
	server := httptest.NewServer(subject)
	defer server.Close()
	t.Setenv(HostVariable, server.URL)
	native := sdk.Policy{Schedule: func(*sdk.Cycle) { panic("asked natively") }}
	cluster := sdktest.New().Nodes(1, 8, 0).Nodes(1, 4, 0).Queue(sdktest.Job{ID: 1, CPUs: 2})
	sdktest.Propose(t, cluster, native, `{"placement":"worst-fit"}`).Starts(1, 0)
	sdktest.Propose(t, cluster, native, "").Starts(1, 0) // as before
	sdktest.Propose(t, cluster, native, `{}`).Starts(1, 1)
}
