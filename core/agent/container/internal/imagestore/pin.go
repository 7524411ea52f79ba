package imagestore

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
)

// pinDays is how long after a job's start its pins stay in a cache.
const pinDays = 30

// pin is a file in which the tasks of a job agree on what a name stands for. The task that locks it asks the registry
// and pulls, and the others take its result.
type pin struct {
	Digest string `json:"digest"` // empty until it is known
	Step   string `json:"step"`   // that has pulled it, or failed to
	Error  string `json:"error"`
}

// pinPath returns the pin of a name: in the cache, which other nodes may share, or for a job on one node in its
// temporary directory. It is empty outside a job.
func (c *cache) pinPath(r Request, name string) string {
	if r.Scratch == "" {
		return ""
	}
	local := filepath.Join(r.Scratch, ".image-"+hashOf(name)+".pin")
	start, err := strconv.ParseInt(r.variable("ROWEL_JOB_START_TIME"), 10, 64)
	if nodes := r.variable("ROWEL_JOB_NUM_NODES"); err != nil || nodes == "" || nodes == "1" {
		return local
	}
	jobs, day := filepath.Join(c.dir, "jobs"), start/(24*60*60)
	days, _ := os.ReadDir(jobs) // missing at first
	for _, old := range days {
		if n, err := strconv.ParseInt(old.Name(), 10, 64); err == nil && n < day-pinDays {
			_ = os.RemoveAll(filepath.Join(jobs, old.Name())) // the next job tries again
		}
	}
	shared := filepath.Join(jobs, strconv.FormatInt(day, 10), hashOf(name,
		r.variable("ROWEL_JOB_ID"), r.variable("ROWEL_ATTEMPT"), r.variable("ROWEL_JOB_START_TIME"), r.variable("ROWEL_CLUSTER_NAME")))
	if os.MkdirAll(filepath.Dir(shared), 0o700) != nil { // over quota, which must not keep a cached image from starting
		return local
	}
	return shared
}

// readPin returns the zero value for a file that is missing, or is being written.
func readPin(path string) (p pin) {
	if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &p) != nil || p.Digest != "" && !isDigest(p.Digest) {
		return pin{}
	}
	return p
}

// write stores the pin in its locked file, if there is one. If that fails, each task asks the registry itself.
func (p pin) write(file *os.File) {
	if text, err := json.Marshal(p); err == nil && file != nil {
		_, _ = file.WriteAt(text, 0)
		_ = file.Truncate(int64(len(text)))
		_ = file.Sync() // for the other nodes
	}
}
