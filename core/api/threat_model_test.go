package api

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

func TestCoordinatorsAndOperatorsRunNothingAsOthers(t *testing.T) {
	f := newFixture(t)
	for _, caller := range []identity{asCarol, asOperator} {
		named := core.JobSpec{User: "alice", UID: ownerUID, GID: caller.GID}
		must(t, f.server.setJobOwner(caller, &named))
		same(t, "the UID of a job in her name", named.UID, caller.UID)
		coded(t, "a job for her", f.server.setJobOwner(caller, &core.JobSpec{User: "alice", UID: core.DelegatedUID}), "submit_for_other_needs_admin")
		table := &wire.PutJobTableRequest{Table: &wire.JobTable{User: "alice"}}
		coded(t, "her scrontab", errOf(ask(caller, jobTableService{f.server}.Put, table)), "job_table_denied")
	}
}

func TestNoCredentialCreatesAStrongerToken(t *testing.T) {
	f := newFixture(t)
	f.config.LoginTokenLife = time.Hour
	for want, caller := range map[core.Code]identity{
		"token_for_other_needs_admin": asOperator,
		"token_from_token":            with(asAlice, func(id *identity) { id.ByToken = true }),
		"login_token_too_long":        with(asAlice, func(id *identity) { id.Node, id.NodeTrust = "login1", cluster.LoginNode }),
		"":                            asAlice,
	} {
		q := &wire.CreateTokenRequest{Name: "alice", LifeSeconds: 3601}
		coded(t, caller.User, errOf(ask(caller, accessService{f.server}.CreateToken, q)), want)
	}
}
