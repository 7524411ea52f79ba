package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/history/postgres/postgrestest"
	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// hangFunc makes a dependency of some controllers hang, and has them use it.
type hangFunc func(controllers ...int) (end func())

// dependency is something outside a controller that can hang.
type dependency struct {
	name string
	// start starts a cluster that needs the dependency.
	start func(*hangCluster) (*jobStream, hangFunc)
	// warning matches what may excuse the cluster from running jobs while all controllers are affected; nil: nothing does.
	warning *regexp.Regexp
}

var outsideDependencies = []dependency{
	{name: "log", start: (*hangCluster).startForLog},
	{name: "name-service", start: (*hangCluster).startForNameService, warning: regexp.MustCompile(`name service`)},
	{name: "history", start: (*hangCluster).startForHistory, warning: regexp.MustCompile(`history`)},
	{name: "cache", start: (*hangCluster).startForCache, warning: regexp.MustCompile(`cache|loading`)},
	{name: "certificates", start: (*hangCluster).startForCertificates, warning: regexp.MustCompile(`tls\.|certificate`)},
	{name: "database", start: (*hangCluster).startForDatabase},
	{name: "mail", start: (*hangCluster).startForMail},
	{name: "name-server", start: (*hangCluster).startForNameServer},
}

// eachDependency runs a parallel subtest for the named dependencies, and with ROWEL_TORTURE for all.
func eachDependency(t *testing.T, names []string, test func(*testing.T, dependency)) {
	for _, d := range outsideDependencies {
		if os.Getenv(torture) != "" || slices.Contains(names, d.name) {
			t.Run(d.name, func(t *testing.T) {
				t.Parallel()
				test(t, d)
			})
		}
	}
}

// TestTimedHangOnTheLeader has a cluster for each dependency. They run four at a time, because they only wait.
func TestTimedHangOnTheLeader(t *testing.T) {
	testenv.Timed(t)
	testguest.File(t, hangRule)
	var clusters sync.WaitGroup
	slots := make(chan struct{}, 4)
	for _, d := range outsideDependencies {
		slots <- struct{}{}
		clusters.Go(func() {
			defer func() { <-slots }()
			t.Run(d.name, func(t *testing.T) { testHangOnTheLeader(t, d) })
		})
	}
	clusters.Wait()
}

func testHangOnTheLeader(t *testing.T, d dependency) {
	h := newHangCluster(t)
	jobs, hang := d.start(h)
	leader := h.indexOf(h.leader())
	end := hang(leader)
	jobs.wantJob(promisedBounds.service, "with the leader affected")
	waitFor(t.Context(), hangOnset)
	jobs.wantJob(promisedBounds.service, "later")
	h.warnings()
	h.wantNoExit()
	awaitGone := h.replicas[leader].wantCleanStop(promisedBounds.stop)
	end()
	awaitGone()
	h.restartController(leader)
	jobs.wantFullService(promisedBounds.service)
}

// hangOnset is the time after which cached answers have expired, and periodic work has met a hang.
const hangOnset = 6 * time.Second

// TestHangOnAFollower then makes that follower the leader.
func TestHangOnAFollower(t *testing.T) {
	t.Parallel()
	eachDependency(t, []string{"log", "history", "cache"}, func(t *testing.T, d dependency) {
		h := newHangCluster(t)
		jobs, hang := d.start(h)
		follower := (h.indexOf(h.leader()) + 1) % lanControllers
		end := hang(follower)
		waitFor(t.Context(), hangOnset)
		jobs.wantJob(hangTimeout, "with a follower affected")
		h.warnings()
		h.transferTo(follower)
		jobs.wantJob(hangTimeout, "after a transfer to it")
		h.warnings()
		if d.warning == nil {
			jobs.wantJobThroughEach("during the hang")
		}
		end()
		jobs.wantFullService(hangTimeout)
		h.wantNoExit()
	})
}

// TestHangOnAllControllers passes leadership round, and then stops the leader.
func TestHangOnAllControllers(t *testing.T) {
	t.Parallel()
	eachDependency(t, []string{"name-service", "history", "cache", "certificates"}, func(t *testing.T, d dependency) {
		h := newHangCluster(t)
		jobs, hang := d.start(h)
		first := h.indexOf(h.leader())
		end := hang(h.all()...)
		waitFor(t.Context(), hangOnset)
		for step := 1; step <= lanControllers; step++ {
			h.transferTo((first + step) % lanControllers)
			jobs.wantJobOrWarning(hangTimeout, fmt.Sprint("after transfer ", step), d.warning)
		}
		h.wantRest()
		jobs.wantJobOrWarning(hangTimeout, "at rest", d.warning)
		h.wantNoExit()

		leader := h.indexOf(h.leader())
		awaitGone := h.replicas[leader].wantCleanStop(hangTimeout)
		jobs.wantJobOrWarning(hangTimeout, "without that leader", d.warning)
		end()
		jobs.wantJob(hangTimeout, "with no restart since the hang")
		awaitGone()
		h.restartController(leader)
		jobs.wantFullService(hangTimeout)
		h.wantNoExit()
	})
}

// onEach makes a hangFunc of a function for one controller.
func onEach(hang func(controller int) (end func())) hangFunc {
	return func(controllers ...int) func() {
		var ends []func()
		for _, i := range controllers {
			ends = append(ends, hang(i))
		}
		return func() {
			for _, end := range ends {
				end()
			}
		}
	}
}

// startForLog restarts the agent during the hang, of which the leader writes to its log.
func (h *hangCluster) startForLog() (*jobStream, hangFunc) {
	block := onEach(func(i int) func() { return h.replicas[i].blockLog() })
	return h.startAll(), func(controllers ...int) func() {
		end := block(controllers...)
		h.restartNode()
		return end
	}
}

// startForNameService leaves a pending job of each member of the group, whose access a new leader checks again.
func (h *hangCluster) startForNameService() (*jobStream, hangFunc) {
	jobs := h.startAll()
	h.requireGroup()
	var pending []core.Submission
	for i := uint32(1); i <= labMembers; i++ {
		job := h.jobOf(fmt.Sprint("user", i), directoryUID+i)
		job.Spec.Terms.Begin = time.Now().Add(24 * time.Hour)
		pending = append(pending, job)
	}
	h.submit(pending...)
	return jobs, onEach(func(i int) func() { return h.mounts[i].hangNameService() })
}

// mountOnControllers gives each controller a remoteDir with these files, and passes it to use.
func (h *hangCluster) mountOnControllers(files string, use func(controller int, dir *remoteDir)) hangFunc {
	var dirs []*remoteDir
	for i := range h.replicas {
		dirs = append(dirs, h.mounts[i].mountRemote(files))
		use(i, dirs[i])
	}
	return onEach(func(i int) func() { return dirs[i].hangOutsidePageFault(h.replicas[i].daemon()) })
}

func (h *hangCluster) startForHistory() (*jobStream, hangFunc) {
	hang := h.mountOnControllers("", func(i int, dir *remoteDir) {
		dir.link("history.db", filepath.Join(h.replicas[i].data, "history.db"))
	})
	return h.startAll(), hang
}

// hangRule is an admission rule that accepts every job once it has a default account.
const hangRule = "plugins/admission/require-account"

// startForCache activates a rule during the hang, which each controller then has to load.
func (h *hangCluster) startForCache() (*jobStream, hangFunc) {
	lendMachineCode(h.t, h.t.TempDir()) // fills the shared cache
	hang := h.mountOnControllers(testguest.CodeCache(h.t), func(i int, dir *remoteDir) {
		dir.link(".", filepath.Join(h.replicas[i].data, "cache"))
	})
	jobs := h.startAll()
	rule := core.ActivatePlugin{Plugin: h.install(h.t, testguest.File(h.t, hangRule)), Config: `{"default": "lab"}`}
	jobs.before = func(ctx context.Context, client *api.Client) error {
		_, _, err := client.ActivatePlugin(ctx, rule)
		return err
	}
	return jobs, hang
}

// startForCertificates includes the CA's key. SIGHUP makes a controller read the files during the hang.
func (h *hangCluster) startForCertificates() (*jobStream, hangFunc) {
	hang := h.mountOnControllers(h.secure.dir, func(i int, dir *remoteDir) { h.tlsDirs[i] = dir.path })
	return h.startAll(), func(controllers ...int) func() {
		end := hang(controllers...)
		for _, i := range controllers {
			h.replicas[i].signal(syscall.SIGHUP)
		}
		return end
	}
}

// startForDatabase has one server, which hangs for all controllers.
func (h *hangCluster) startForDatabase() (*jobStream, hangFunc) {
	db := postgrestest.New(h.t)
	for i := range h.blocks {
		h.blocks[i] = fmt.Sprintf("accounting {\npostgres { dsn = %q }\n}\n", db.DSN())
	}
	jobs := h.startAll()
	eventually(h.t, hangTimeout, "a job is in the database", func() bool { return len(rows(h.t.(*testing.T), db)) > 0 })
	dir := strings.TrimPrefix(strings.Fields(db.DSN())[0], "host=")
	text, err := os.ReadFile(filepath.Join(dir, "data", "postmaster.pid"))
	if err != nil {
		h.t.Fatal(err)
	}
	server, err := strconv.Atoi(strings.Fields(string(text))[0])
	if err != nil {
		h.t.Fatal(err)
	}
	return jobs, func(...int) func() { return suspendProcess(h.t, server) }
}

// startForMail has a mail program that waits for a lock of the test's.
func (h *hangCluster) startForMail() (*jobStream, hangFunc) {
	const script = "#!/bin/sh\nexec flock --shared \"$0.lock\" touch \"$0.sent\"\n"
	for i, r := range h.replicas {
		program := writeFile(h.t, h.dir, r.name+".mail", script, 0o755)
		h.blocks[i] = fmt.Sprintf("mail { program = %q }\n", program)
	}
	jobs := h.startAll()
	jobs.job.Spec.Terms.MailOn = "BEGIN,END"
	jobs.wantJob(hangTimeout, "with mail")
	eventually(h.t, hangTimeout, "mail is sent", func() bool {
		sent, _ := filepath.Glob(filepath.Join(h.dir, "*.mail.sent")) // the pattern is well formed
		return len(sent) > 0
	})
	return jobs, onEach(func(i int) func() {
		lock, err := os.Create(filepath.Join(h.dir, h.replicas[i].name+".mail.lock"))
		if err == nil {
			err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX)
		}
		if err != nil {
			h.t.Fatal(err)
		}
		return endOnce(h.t, func() { _ = lock.Close() })
	})
}

func (h *hangCluster) startForNameServer() (*jobStream, hangFunc) {
	h.useNames()
	return h.startAll(), onEach(h.loseFirstNameServer)
}

// loseFirstNameServer drops a host's queries to that server, so that each look-up takes the five seconds of resolv.conf(5).
func (h *hangCluster) loseFirstNameServer(host int) (end func()) {
	return h.net.Impair(host, firstNameServer, network.Quality{Cut: true})
}
