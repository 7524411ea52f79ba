package bounded

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core"
)

const limit = 3 * time.Second

func TestCallReturnsTheResultOfAPromptFunction(t *testing.T) {
	failure := errors.New("no such file")
	value, err := Call(t.Context(), &Gate{Limit: time.Minute}, func() (int, error) { return 7, failure })
	if value != 7 || err != failure {
		t.Errorf("got %d, %v", value, err)
	}
}

func TestOneCallInEachLimitWaitsForAResourceThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, answers, calls := &Gate{Resource: "the file", Limit: limit}, make(chan struct{}), 0
		call := func() (waited time.Duration, err error) {
			began := time.Now()
			_, err = Call(t.Context(), gate, func() (int, error) {
				calls++
				<-answers
				return 0, nil
			})
			synctest.Wait()
			return time.Since(began), err
		}
		if waited, err := call(); waited != limit || core.KindOf(err) != core.Unavailable {
			t.Errorf("the first call: %v after %v", err, waited)
		}
		go func() { _, _ = call() }()
		synctest.Wait()
		if waited, err := call(); waited != 0 || core.KindOf(err) != core.Unavailable {
			t.Errorf("a call beside the second: %v after %v", err, waited)
		}
		for range 2 * maxAbandoned {
			time.Sleep(2 * limit)
			_, _ = call()
		}
		if calls != maxAbandoned {
			t.Errorf("%d calls hang", calls)
		}

		close(answers)
		synctest.Wait()
		if waited, err := call(); waited != 0 || err != nil {
			t.Errorf("after the hang: %v after %v", err, waited)
		}
	})
}

func TestCallsGoOnAtOnceWhenTheResourceAnswersAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := &Gate{Limit: limit}
		_, _ = Call(t.Context(), gate, func() (int, error) {
			time.Sleep(2 * limit)
			return 0, nil
		})
		for call := range 3 {
			if _, err := Call(t.Context(), gate, func() (int, error) { return 0, nil }); err != nil {
				t.Errorf("call %d: %v", call, err)
			}
		}
		time.Sleep(limit)
	})
}

func TestLateResultIsDiscarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		discarded := make(chan int, 1)
		open := func() (int, error) {
			time.Sleep(2 * time.Second)
			return 7, nil
		}
		value, err := Open(ctx, &Gate{Limit: limit}, open, func(late int) { discarded <- late })
		if value != 0 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %d, %v", value, err)
		}
		if late := <-discarded; late != 7 {
			t.Errorf("%d was discarded", late)
		}
	})
}
