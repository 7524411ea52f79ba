package agent

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/avoid"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/wire"
)

func TestMissingUserIsReportedUntilFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var found atomic.Uint32
		o := newObstacles(hclog.NewNullLogger())
		o.findUser = func(uid uint32) error {
			if uid != found.Load() {
				return nameservice.ErrNoAnswer
			}
			return nil
		}
		go o.retryUsers(t.Context())
		o.noteMissing(1, "ann", "")
		o.answer(&wire.JobUser{Uid: 2, Name: "bob"})
		o.answer(&wire.JobUser{Uid: 0, Name: "root"})
		<-o.answered
		if first, second := o.message(), o.message(); len(first.GetFoundUsers()) != 1 || len(second.GetFoundUsers()) != 0 {
			t.Errorf("the answers are %v, and then %v", first, second)
		}
		time.Sleep(time.Hour)
		found.Store(1)
		time.Sleep(userRetry + time.Second)
		if left := o.message().GetMissingUsers(); len(left) != 1 || left[0].GetName() != "bob" || left[0].GetUid() != 2 {
			t.Errorf("missing: %v, want bob", left)
		}
		time.Sleep(missingUserLife)
		if m := o.message(); m != nil {
			t.Errorf("after a day: %v", m)
		}
		for uid := range uint32(2 * avoid.MaxUsers) {
			o.noteMissing(uid, "name", "")
		}
		if kept := len(o.message().GetMissingUsers()); kept != avoid.MaxUsers {
			t.Errorf("%d users are kept", kept)
		}
	})
}

func TestSpoolHangsOnlyWhileACallIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newObstacles(hclog.NewNullLogger())
		for _, takes := range []time.Duration{spoolHangsAfter - time.Second, spoolHangsAfter + time.Second} {
			err := o.useSpool(func() error {
				time.Sleep(takes)
				if hangs := o.message().GetSpoolHangs(); hangs != (takes > spoolHangsAfter) {
					t.Errorf("after %v it hangs: %t", takes, hangs)
				}
				return io.EOF
			})
			if err != io.EOF || o.message() != nil {
				t.Errorf("afterwards: %v, %v", err, o.message())
			}
		}
	})
}
