package e2e

import (
	"fmt"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// ownToken returns a token of the user who runs the test, and whose jobs the agents can run.
func (w *webServer) ownToken() string {
	self, err := user.Current()
	if err != nil {
		w.t.Fatal(err)
	}
	_, token := w.token(client.TokenRequest{Name: self.Username})
	return token
}

// TestConsoleRunsFailedJobsAgain uses no browser, so it also shows that the forms need no JavaScript.
func TestConsoleRunsFailedJobsAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "jobs { retention = \"1s\" }\n")
	c.admin("apply", "--yes", writeFile(t, c.dir, "spec.hcl",
		"partition \"main\" { default = true }\njobs { store_scripts = true }\nrights { operators = [\"bin\"] }", 0o644))
	c.addAgent("n1", 4)
	t.Cleanup(func() { _ = os.RemoveAll(filepath.Join(c.dir, "n1")) }) // which ends the last element
	w := c.startWeb("", "")
	bearer := func(name string) string {
		_, secret := w.token(client.TokenRequest{Name: name})
		return "Authorization: Bearer " + secret
	}
	owner, other, operator := "Authorization: Bearer "+w.ownToken(), bearer("daemon"), bearer("bin")
	await := func(path, pattern string) {
		t.Helper()
		eventually(t, hangTimeout, path+" shows "+pattern, func() bool {
			_, page, _ := w.do("GET "+path, owner)
			return regexp.MustCompile(pattern).MatchString(page)
		})
	}
	awaitForgotten := func(ids ...string) {
		eventually(t, hangTimeout, fmt.Sprint(ids, " have left the queue"), func() bool {
			jobs, err := c.client.Jobs(t.Context(), client.JobFilter{All: true})
			return err == nil && !slices.ContainsFunc(jobs, func(j *core.Job) bool { return slices.Contains(ids, j.DisplayID()) })
		})
	}

	const script = "#!/bin/sh\n#SBATCH -J sweep -o all.log\n# secret-script\necho $SLURM_ARRAY_TASK_ID $1 $LR >>ran\n" +
		"case $SLURM_ARRAY_TASK_ID in 1|3) exit 7;; 4) exec sleep 900;; esac\n"
	form := url.Values{
		"script": {strings.ReplaceAll(script, "\n", "\r\n")}, "directory": {c.dir}, "arguments": {"secret-argument"}, "options": {"--tiem=5"},
	}
	w.want(400, "secret-script", "POST /jobs/new "+form.Encode(), owner)
	form.Set("options", "--array=1-4 --export=ALL,LR=secret-rate")
	_, checked, _ := w.do("POST /jobs/new "+form.Encode(), owner)
	key := regexp.MustCompile(`(?s)Expected start.*on n1.*name="key" value="([^"]+)"`).FindStringSubmatch(checked)
	if key == nil {
		t.Fatalf("no forecast:\n%s", checked)
	}
	form.Set("key", key[1])
	w.want(200, "has changed since the check", "POST /jobs/new environment=&"+strings.Replace(form.Encode(), "1-4", "1-5", 1), owner)
	for range 2 {
		if next := w.want(303, "", "POST /jobs/new "+form.Encode(), owner).Header.Get("Location"); next != "/jobs/1?done=submit" {
			t.Fatalf("submitted as %s", next)
		}
	}

	awaitForgotten("1_[1-4]", "1_1", "1_2", "1_3")
	await("/jobs/1", `(?s)2 elements \(1,3\) can no longer be requeued.*ends 1 running element.* 3 finished elements will not run.*`+
		`running</span><b>1<.*completed</span><b>1<.*failed</span><b>2<`)
	await("/jobs/1_3", `(?s)exit code 7.*--array=1-4.*secret-argument.*all\.log.*may have overwritten.*secret-script`)
	await("/jobs?q=sweep", `(?s)Jobs <small>1<.*href="/jobs/1">1<.*>1 running<.*>1 completed<.*>2 failed<`)
	await("/", `(?s)>2 failed<.*may have overwritten`)
	await("/jobs?q=1_3", `href="/jobs/1_3">1_3<`)
	await("/jobs?q=sweep&sort=-exit", `>7</td>`)
	await("/jobs/1?sort=-exit", `(?s)aria-sort="descending".*>1_[13]<.*>1_[13]<.*>1_4<`)
	w.want(303, "", "POST /jobs/1/requeue", owner)
	await("/jobs/1_4", `(?s)Attempts.*requeued by.*n1`)

	// The owner's and the operator's results are in the cache when the other user asks.
	for _, page := range []string{"/jobs/1", "/jobs/1_3", "/jobs/1_4", "/jobs/1_3/script", "/jobs/new?from=1_3", "/jobs/new?from=1"} {
		w.want(200, "secret-script", "GET "+page, owner)
		status, form := 200, strings.Contains(page, "new")
		if form || strings.HasSuffix(page, "script") {
			status = 403
		}
		if form {
			w.want(403, "!secret-", "GET "+page, operator)
		} else {
			w.want(200, "secret-script", "GET "+page, operator)
		}
		for _, private := range []string{"secret-", c.dir} {
			w.want(status, "!"+private, "GET "+page, other, "Rowel-Refresh: true")
		}
	}
	w.want(403, "!secret-", "POST /jobs/new from=1&directory=/&script=%23!/bin/sh", other)
	w.want(403, "", "POST /jobs/1/requeue-failed indices=1,3", other)
	w.want(409, "", "POST /jobs/1/requeue-failed indices=1,3", operator)

	var next []string
	for range 2 {
		next = append(next, w.want(303, "", "POST /jobs/1/requeue-failed indices=1-3", owner).Header.Get("Location"))
	}
	if next[0] != next[1] {
		t.Errorf("a second click made another array: %s", next)
	}
	await(next[0], `(?s)all</span><b>2<.*failed</span><b>2<`)
	ran, _ := os.ReadFile(filepath.Join(c.dir, "ran"))
	for index, want := range map[string]int{"1": 2, "2": 1, "3": 2} {
		if got := strings.Count(string(ran), index+" secret-argument secret-rate\n"); got != want {
			t.Errorf("element %s ran %d times, want %d:\n%s", index, got, want, ran)
		}
	}

	await(next[0], `This is a rerun of <a[^>]*href="/jobs/1">`)

	// Once all of the array is in the history, the script comes from there.
	c.admin("cancel", "1")
	awaitForgotten("1_4")
	await("/jobs/1", `(?s)cancelled</span><b>1<.*secret-script`)
	await("/jobs/new?from=1", `(?s)secret-script.*--array=1-4.*secret-argument.*that of job 1`)
	w.want(200, "!secret-", "GET /jobs/1", other)
	c.admin("run", "-n2", "-J", "attached", "true")
	jobs, _, _ := c.client.History(t.Context(), client.HistoryFilter{Names: []string{"attached"}})
	await("/jobs/"+jobs[0].DisplayID(), `(?s)srun --ntasks=2 --job-name=attached true.*went to the terminal`)
}
