package userfs

import (
	"errors"
	"io/fs"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

type file struct{ closed bool }

func (f *file) Close() error {
	f.closed = true
	return nil
}

func TestCallIsAbandonedOnlyOnceItIsUnwanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls Calls
		stop, answer, late := make(chan struct{}), make(chan struct{}), &file{}
		time.AfterFunc(time.Hour, func() {
			if waiting := calls.Waiting(time.Minute); !slices.Equal(waiting, []string{"/home/a"}) || calls.Abandoned() != nil {
				t.Errorf("waiting %v, abandoned %v", waiting, calls.Abandoned())
			}
			close(stop)
		})
		began := time.Now()
		got, err := Get(calls.Until(stop), "/home/a", func() (*file, error) {
			<-answer
			return late, nil
		})
		hang, isHang := errors.AsType[*HangError](err)
		if got != nil || !isHang || hang.Path != "/home/a" || time.Since(began) != time.Hour+Patience {
			t.Fatalf("got %v, %v after %v", got, err, time.Since(began))
		}
		if abandoned := calls.Abandoned(); len(abandoned) != 1 || calls.Waiting(2*time.Hour) != nil {
			t.Errorf("abandoned %v, waiting for two hours %v", abandoned, calls.Waiting(2*time.Hour))
		}

		close(answer)
		synctest.Wait()
		if !late.closed || calls.Waiting(0) != nil {
			t.Errorf("the late file is closed: %v; waiting %v", late.closed, calls.Waiting(0))
		}
	})
}

func TestSlowCallKeepsItsResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls Calls
		stopped := make(chan struct{})
		close(stopped)
		for name, scope := range map[string]Scope{
			"zero": {}, "listed": calls.Until(nil), "stopped": calls.Until(stopped), "limited": calls.Within(Patience),
		} {
			got, err := Get(scope, "/home/a", func() (*file, error) {
				time.Sleep(Patience - time.Millisecond)
				return &file{}, nil
			})
			if err != nil || got.closed || calls.Waiting(0) != nil {
				t.Errorf("%s: got %v, %v; waiting %v", name, got, err, calls.Waiting(0))
			}
			if err := scope.Do("/home/a", func() error { return fs.ErrNotExist }); err != fs.ErrNotExist {
				t.Errorf("%s: the error is %v", name, err)
			}
		}
	})
}

func TestLimitEndsAWantedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls Calls
		answer, began := make(chan error), time.Now()
		defer close(answer)
		err := calls.Until(make(chan struct{})).Within(time.Minute).Do("/home/a", func() error { return <-answer })
		if !errors.As(err, new(*HangError)) || time.Since(began) != time.Minute {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}
