package call

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/sdk/abi"
)

type fake struct {
	name    string
	plan    *abi.Plan
	err     error
	open    bool
	strikes int
}

func (f *fake) Name() string                                           { return f.name }
func (f *fake) Cycle(context.Context, *abi.Picture) (*abi.Plan, error) { return f.plan, f.err }
func (f *fake) Strike(string, error)                                   { f.strikes++ }
func (f *fake) Open() bool                                             { return f.open }

func TestCallFallsBackAndStrikesOnlyForAnInvalidPlan(t *testing.T) {
	valid := &abi.Plan{}
	check := func(plan *abi.Plan) error { return map[bool]error{false: errors.New("invalid")}[plan == valid] }
	caller := Caller{Fallback: &fake{name: "fallback", plan: valid}, Clock: time.Now, Log: hclog.NewNullLogger()}
	for _, c := range []struct {
		policy  fake
		author  string
		faulty  bool
		strikes int
	}{
		{fake{name: "sound", plan: valid}, "sound", false, 0},
		{fake{name: "open", plan: valid, open: true}, "fallback", false, 0},
		{fake{name: "failing", err: errors.New("trap")}, "fallback", true, 0},
		{fake{name: "invalid", plan: &abi.Plan{}}, "fallback", true, 1},
	} {
		r, err := caller.Call(t.Context(), &c.policy, &abi.Picture{}, check)
		if err != nil || r.Policy != c.author || r.FellBack != (c.author == "fallback") || (r.Fault != nil) != c.faulty ||
			c.policy.strikes != c.strikes {
			t.Errorf("policy %+v: result %+v, error %v", c.policy, r, err)
		}
	}
}
