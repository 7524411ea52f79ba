package api

import (
	"context"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestAnotherUsersJobTableNeedsARole(t *testing.T) {
	r, _ := withNodes(t, nil, "")
	tables := jobTableService{r.server}
	for _, c := range []struct {
		caller        identity
		reads, writes bool
	}{
		{caller: identity{User: "alice", Role: core.RoleUser}, reads: true, writes: true},
		{caller: identity{User: "bob", Role: core.RoleUser}},
		{caller: identity{User: "bob", Role: core.RoleOperator}, reads: true},
		{caller: identity{User: "eve", Role: core.RoleAdmin}, reads: true, writes: true},
	} {
		_, err := tables.get(context.WithValue(t.Context(), callerKey{}, c.caller), &wire.GetJobTableRequest{User: "alice"})
		same(t, c.caller.User+" may read", core.CodeOf(err) != "job_table_denied", c.reads)
		_, err = tables.put(t.Context(), c.caller, &wire.PutJobTableRequest{Table: &wire.JobTable{User: "alice"}, TestOnly: true})
		same(t, c.caller.User+" may write", core.CodeOf(err) != "job_table_denied", c.writes)
	}
}
