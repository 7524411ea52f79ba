package nameservice

import (
	"errors"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// directory is a name service whose answers a test chooses.
type directory struct {
	backlog backlog
	cache   cache[int, int]
	lookups atomic.Int32
	answer  atomic.Pointer[func(key int) (int, error)]
}

func newDirectory(answer func(int) (int, error)) *directory {
	d := &directory{backlog: backlog{wait: Wait}}
	d.answer.Store(&answer)
	return d
}

func (d *directory) get(key int) (int, error) {
	return d.cache.get(&d.backlog, query[int, int]{subject: "key", key: key, life: time.Minute, lookup: func(key int) (int, error) {
		d.lookups.Add(1)
		return (*d.answer.Load())(key)
	}})
}

func (d *directory) answers(answer func(int) (int, error)) { d.answer.Store(&answer) }

func (d *directory) expect(t *testing.T, when string, key, want int, wantErr error, wantWait time.Duration) {
	t.Helper()
	began := time.Now()
	got, err := d.get(key)
	if got != want || !errors.Is(err, wantErr) || time.Since(began) != wantWait {
		t.Errorf("%s: got %d, %v after %v, want %d, %v after %v", when, got, err, time.Since(began), want, wantErr, wantWait)
	}
}

var errDown = errors.New("down")

func double(key int) (int, error) { return 2 * key, nil }
func fails(int) (int, error)      { return 0, errDown }

// hangsUntil returns lookups that fail once a channel is closed.
func hangsUntil(released <-chan struct{}) func(int) (int, error) {
	return func(int) (int, error) {
		<-released
		return 0, errDown
	}
}

func TestAnswersExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDirectory(double)
		d.expect(t, "at first", 1, 2, nil, 0)
		d.answers(func(int) (int, error) { return 9, nil })
		time.Sleep(time.Minute - time.Nanosecond)
		d.expect(t, "within its life", 1, 2, nil, 0)
		time.Sleep(time.Nanosecond)
		d.expect(t, "after it", 1, 9, nil, 0)
		for key := range 2 * maxEntries {
			_, _ = d.get(key)
		}
		if len(d.cache.entries) > maxEntries {
			t.Errorf("the cache has %d entries", len(d.cache.entries))
		}
	})
}

func TestFailedLookupsAreRepeatedAndKeepTheLastValueForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDirectory(fails)
		d.expect(t, "at first", 1, 0, errDown, 0)
		d.answers(double)
		time.Sleep(failureLife)
		d.expect(t, "after the outage", 1, 2, nil, 0)
		d.answers(fails)
		time.Sleep(time.Minute)
		d.expect(t, "in the next outage", 1, 2, errDown, 0)
		time.Sleep(lastKnownLife - time.Minute)
		d.expect(t, "after an hour", 1, 2, errDown, 0)
		time.Sleep(failureLife)
		_, err := d.get(1)
		if want := lastKnownLife - time.Minute + failureLife; FailingFor(err) != want {
			t.Errorf("it has failed for %v, want %v", FailingFor(err), want)
		}
		d.expect(t, "later", 1, 0, errDown, 0)
	})
}

func TestSlowLookupServesLaterCallersAndIsNoHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDirectory(func(key int) (int, error) {
			time.Sleep(2 * Wait)
			return double(key)
		})
		d.expect(t, "the first caller", 1, 0, ErrNoAnswer, Wait)
		d.expect(t, "the next caller", 1, 0, ErrNoAnswer, 0)
		time.Sleep(hangsAfter)
		d.expect(t, "after its late answer", 1, 2, nil, 0)
		if name, _, hangs := d.backlog.hanging(); hangs {
			t.Errorf("%s hangs", name)
		}
	})
}

func TestSlowAnswersLiveLonger(t *testing.T) {
	for takes, life := range map[time.Duration]time.Duration{
		time.Second: membershipLife, 8 * time.Second: 32 * time.Second, time.Hour: accountLife,
	} {
		synctest.Test(t, func(t *testing.T) {
			var answers cache[int, int]
			var lookups atomic.Int32
			patient := &backlog{wait: 2 * takes}
			get := func() int {
				answer, _ := answers.get(patient, query[int, int]{life: membershipLife, lookup: func(int) (int, error) {
					time.Sleep(takes)
					return int(lookups.Add(1)), nil
				}})
				return answer
			}
			get()
			time.Sleep(life - time.Nanosecond)
			within := get()
			time.Sleep(time.Nanosecond)
			if after := get(); within != 1 || after != 2 {
				t.Errorf("lookups of %v: answer %d within %v, and %d after that", takes, within, life, after)
			}
		})
	}
}

func TestTriedLookupIsSuspectUntilItsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, released := &backlog{wait: Wait}, make(chan struct{})
		expect := func(when, want string, wantHangs bool) {
			t.Helper()
			synctest.Wait()
			if name, _, hangs := b.hanging(); name != want || hangs != wantHangs {
				t.Errorf("%s: the suspect is %q, and hangs: %t", when, name, hangs)
			}
		}
		b.try("user ann", func() { <-released })
		expect("at once", "user ann", false)
		time.Sleep(hangsAfter)
		expect("later", "user ann", true)
		close(released)
		expect("after the answer", "", false)

		b.try("user ann", func() {})
		expect("after a quick answer", "", false)
		b.try("user ann", func() { t.Error("it is tried again at once") })
		synctest.Wait()
	})
}

func TestEveryKindOfLookupCanBeTried(t *testing.T) {
	for _, lookup := range []string{"user root", "UID 0", "group root", "GID 0", "the groups of UID 0"} {
		names := New(Wait)
		names.Try(lookup)
		names.backlog.mu.Lock()
		if names.backlog.triedAt.IsZero() {
			t.Errorf("%s is not tried", lookup)
		}
		names.backlog.mu.Unlock()
	}
}

func TestOutageCostsOneTimeoutAndFewThreads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		released := make(chan struct{})
		d := newDirectory(hangsUntil(released))
		began := time.Now()
		d.expect(t, "the first user", 0, 0, ErrNoAnswer, Wait)
		d.expect(t, "the second user", 1, 0, ErrNoAnswer, briefWait)
		for key := 2; time.Since(began) < time.Hour; key++ {
			_, _ = d.get(key)
			time.Sleep(100 * time.Millisecond)
		}
		if threads := d.lookups.Load(); threads > 300 {
			t.Errorf("an hour has taken %d threads", threads)
		}
		if name, since, hangs := d.backlog.hanging(); name != "key 0" || !since.Equal(began) || !hangs {
			t.Errorf("%q hangs since %v: %t", name, since, hangs)
		}

		// The threads stay blocked, and no caller asks.
		d.answers(double)
		time.Sleep(time.Duration(d.lookups.Load())*overdueStep + repeatEvery)
		if name, _, hangs := d.backlog.hanging(); hangs {
			t.Errorf("%s still hangs", name)
		}
		d.expect(t, "after the outage", -1, -2, nil, 0)
		d.expect(t, "the next user", -2, -4, nil, 0)
		close(released)
	})
}

func TestOneLookupThatNeverReturnsIsRepeatedBeforeItCountsAsAHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		released := make(chan struct{})
		defer close(released)
		d := newDirectory(hangsUntil(released))
		d.expect(t, "at first", 1, 0, ErrNoAnswer, Wait)
		d.answers(double)
		time.Sleep(hangsAfter - Wait)
		if name, _, hangs := d.backlog.hanging(); hangs {
			t.Errorf("%s hangs", name)
		}
		d.expect(t, "afterwards", 1, 2, nil, 0)
	})
}

func TestResolverFindsThisMachinesAccounts(t *testing.T) {
	names := New(time.Minute)
	root, err := names.User("root")
	if err != nil || root.Name != "root" || root.UID != 0 || root.Home == "" || names.UserName(0) != "root" {
		t.Errorf("root is %+v: %v", root, err)
	}
	group, err := names.Group(names.GroupName(root.GID))
	if err != nil || group.GID != root.GID {
		t.Errorf("root's group is %+v: %v", group, err)
	}
	if groups, err := names.GroupIDs(0); err != nil || !slices.Contains(groups, root.GID) {
		t.Errorf("root's groups are %v: %v", groups, err)
	}

	const unused = 2_000_000_001
	_, noUser := names.User("no such user")
	_, noUID := names.UserByID(unused)
	_, noGroup := names.Group("no such group")
	_, noGID := names.GroupByID(unused)
	_, noGroups := names.GroupIDs(unused)
	for i, err := range []error{noUser, noUID, noGroup, noGID, noGroups, os.ErrNotExist} {
		if !IsNotFound(err) {
			t.Errorf("lookup %d: %v", i, err)
		}
	}
	if IsNotFound(ErrNoAnswer) || names.UserName(unused) != "2000000001" || names.GroupName(unused) != "2000000001" {
		t.Errorf("an unused ID has the names %s and %s", names.UserName(unused), names.GroupName(unused))
	}
}
