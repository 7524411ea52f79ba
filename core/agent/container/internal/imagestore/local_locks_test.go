package imagestore

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

// flockVariable has the error number that flock returns in a child. With 0 it succeeds and locks nothing.
const flockVariable = "IMAGESTORE_TEST_FLOCK"

// stubFlock makes this process behave like a node whose locks no other node sees.
func stubFlock(result uint32) error {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the system call's number
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FLOCK, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | result},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return nil
}

// onOtherNode starts to open an image in a process with a stub for flock. The function waits for its error's text.
func (s *site) onOtherNode(name string, flock unix.Errno) (wait func() string) {
	settings, err := json.Marshal(s.Settings)
	must(s.t, err)
	task := exec.CommandContext(s.t.Context(), os.Args[0], name)
	task.Env = append(os.Environ(), childVariable+"="+string(settings), fmt.Sprintf("%s=%d", flockVariable, flock))
	var output bytes.Buffer
	task.Stdout = &output
	must(s.t, task.Start())
	return func() string {
		_ = task.Wait()
		return strings.TrimPrefix(output.String(), "<nil>")
	}
}

func TestPullsSucceedWhereLocksDoNotExclude(t *testing.T) {
	for _, flock := range []unix.Errno{0, unix.ENOSYS} {
		r, layer := plainRegistry(t), noise(t, 1<<18)
		r.push("1", layer)
		r.push("2", marked(t, "two"))
		s := newSite(t, r)
		if failure := s.onOtherNode(r.host+"/app:2", flock)(); failure != "" {
			t.Fatalf("flock returns %d: %s", flock, failure)
		}
		_, err := Remove(t.Context(), s.Settings, "")
		must(t, err)

		blocked, release := r.blockLayer(layer)
		var pulls []func() string
		for range 3 {
			pulls = append(pulls, s.onOtherNode(r.host+"/app:1", flock))
			<-blocked
		}
		pulls = append(pulls, s.onOtherNode(r.host+"/app:2", flock))
		s.cached() // both sweep
		release()
		for _, wait := range pulls {
			if failure := wait(); failure != "" {
				t.Errorf("flock returns %d: %s", flock, failure)
			}
		}
		if left := s.files(); len(s.cached()) != 2 || strings.Count(left, " ") != 6 {
			t.Errorf("flock returns %d: the cache has %s", flock, left)
		}
	}
}

func TestSweepRemovesOnlyOldPartialFiles(t *testing.T) {
	s := newSite(t)
	key := keyOf(strings.Repeat("a", 64), runtime.GOARCH)
	put(t, s.dir()+"/.rowel-new.partial", "")
	put(t, s.dir()+"/.rowel-old.partial", "")
	put(t, s.dir()+"/"+key+".partial/file", "") // of 0.4.0
	age := func(name string) { must(t, os.Chtimes(s.dir()+"/"+name, time.Time{}, time.Now().Add(-25*time.Hour))) }
	age(".rowel-old.partial")
	s.cached()
	if s.files() != ".rowel-new.partial "+key+".partial " {
		t.Errorf("the cache has %s", s.files())
	}
	age(key + ".partial")
	s.cached()
	if s.files() != ".rowel-new.partial " {
		t.Errorf("the cache has %s", s.files())
	}
}

func TestImageThatAnotherNodeUsesIsNotEvicted(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := plainRegistry(t)
	r.push("a", noise(t, 600<<10))
	r.push("b", noise(t, 600<<10))
	s := newSite(t, r)
	s.CacheSize = 1 << 20
	image := s.open(s.job(r.host + "/app:a"))
	must(t, image.Close()) // as if its lock were on another node
	ctx, endJob := context.WithCancel(t.Context())
	var job sync.WaitGroup
	job.Go(func() { image.Renew(ctx) })
	if failure := s.onOtherNode(r.host+"/app:b", 0)(); failure == "" || s.cached() != "a" {
		t.Errorf("the other node's pull ended with %q, and the cache has %q", failure, s.cached())
	}
	endJob()
	job.Wait()
	must(t, os.Chtimes(image.Lease, time.Time{}, time.Now().Add(-leaseTerm)))
	if failure := s.onOtherNode(r.host+"/app:b", 0)(); failure != "" || s.cached() != "b" {
		t.Errorf("after the job, the pull ended with %q, and the cache has %q", failure, s.cached())
	}
}

func TestWaitForALeaseIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lease := t.TempDir() + "/lease"
		for age, want := range map[time.Duration]time.Duration{0: leaseTerm, leaseTerm: 0, -time.Hour: leaseTerm} {
			start := time.Now()
			put(t, lease, "")
			must(t, os.Chtimes(lease, time.Time{}, start.Add(-age)))
			if isRenewed(t.Context(), lease) || time.Since(start) != want {
				t.Errorf("a lease of age %v took %v to expire", age, time.Since(start))
			}
		}
	})
}
