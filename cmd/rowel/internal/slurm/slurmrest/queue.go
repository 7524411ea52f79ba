package slurmrest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmschema"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// getJobs asks for the last change before it reads the jobs, so that a change in between shows in the next poll.
func getJobs(c *call) (any, error) {
	ids, err := jobflag.ParseIDs(c.query["job_id"])
	if err != nil {
		return nil, invalidf("job_id: %w", err)
	}
	change, err := c.client.LastChange(c.Context())
	if err != nil {
		return nil, err
	}
	if change.Edition == "" && c.query.has("update_time") {
		c.warn("update_time: the controllers are too old to tell the last change, so the response is complete")
	}
	if change.Edition != "" {
		c.body["last_update"] = slurmfmt.Number(change.Cursor)
		since, _ := notation.ParsePoint(c.query.text("update_time"), c.now) // parseQuery has checked it
		if since.Unix() >= change.UnchangedSince {
			c.warn(fmt.Sprintf("No job changes since update_time[%d]=%s", since.Unix(), notation.Time(since)))
			return []object{}, nil
		}
	}
	key := fmt.Sprintf("%s %s %q %q", change.Viewer, c.version, c.query["job_id"], c.query["account"])
	list, cached := c.lists.get(change.Edition, key)
	if !cached {
		if list, err = c.encodeJobs(ids); err != nil {
			return nil, err
		}
		// A list that was read across a change may belong to another role of the caller.
		after, err := c.client.LastChange(c.Context())
		if err == nil && change.Edition != "" && after.Edition == change.Edition && after.Viewer == change.Viewer {
			c.lists.put(change.Edition, key, list)
		}
	}
	return slurmschema.Encoded(func(w io.Writer) error {
		_, err := io.Copy(w, s2.NewReader(bytes.NewReader(list), s2.ReaderMaxBlockSize(listBlockBytes)))
		return err
	}), nil
}

// encodeJobs returns the compressed JSON of the caller's job list.
func (c *call) encodeJobs(ids jobflag.IDs) ([]byte, error) {
	jobs, _, err := slurmjob.Fetch(c.Context(), c.client, nil) // the controller's filter refuses IDs that have left the queue
	if err != nil {
		return nil, err
	}
	accounts := c.query["account"]
	jobs = slices.DeleteFunc(ids.Select(jobs), func(j *core.Job) bool {
		return len(accounts) > 0 && !slices.Contains(accounts, j.Spec.Account)
	})
	records, err := slurmjob.JSON(c.Context(), c.client, slurmjob.Wrap(jobs, c.settings.Name()))
	if err != nil {
		return nil, err
	}
	var list bytes.Buffer
	compressor := s2.NewWriter(&list, s2.WriterConcurrency(1), s2.WriterBlockSize(listBlockBytes))
	err = c.version.Layout().Type("openapi_job_info_resp").Member("jobs").Encode(compressor, records)
	err = cmp.Or(err, compressor.Close())
	return list.Bytes(), err
}

func getJobStates(c *call) (any, error) {
	ids, err := jobflag.ParseIDs(c.query["job_id"])
	if err != nil {
		return nil, invalidf("job_id: %w", err)
	}
	jobs, err := c.client.JobSummaries(c.Context(), client.JobFilter{All: true})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(jobs, func(a, b *core.Job) int { return cmp.Compare(a.ID, b.ID) })
	return slurmjob.StatesJSON(slurmjob.Wrap(ids.Select(jobs), c.settings.Name())), nil
}

const (
	listBlockBytes = 256 << 10
	maxCachedBytes = 64 << 20 // compressed; about 30 lists of 20,000 jobs
	cacheEntryCost = 256
)

// listCache keeps the job lists of one edition of the queue. A key must name who may see its list.
type listCache struct {
	mu      sync.Mutex
	edition string // guarded by mu, like the rest
	lists   map[string][]byte
	bytes   int
}

func (l *listCache) get(edition, key string) (list []byte, found bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if edition != l.edition {
		return nil, false
	}
	list, found = l.lists[key]
	return list, found
}

// put starts afresh for another edition, or when the cache is full.
func (l *listCache) put(edition, key string, list []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	size := cap(list) + len(key) + cacheEntryCost
	if edition != l.edition || l.bytes+size > maxCachedBytes {
		l.edition, l.lists, l.bytes = edition, map[string][]byte{}, 0
	}
	if size <= maxCachedBytes {
		l.lists[key], l.bytes = list, l.bytes+size
	}
}
