package sacctfile

import (
	"cmp"
	"hash/maphash"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unique"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/submitline"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// A request is rebuilt from the command line, then from the requested columns, then from the allocation. Unless the
// script's #SBATCH lines are known, the columns stand for them. Where a column contradicts an option, the column wins.

// request is a row's submission, with what its record keeps beside it.
type request struct {
	*core.Submission // nil: the row has no usable size

	submitted   *core.Submission // without anything from the columns; nil: it is not complete
	order       *simulation.Order
	complete    bool
	milliGPU    uint32
	unsupported string
	gaps        []string

	refusedScript bool // as in simulation.Request
}

// requests makes rows share their submissions.
type requests struct {
	site      Site
	nodeKinds []simulation.Nodes // one for each capacity
	nodeCPUs  map[uint64]bool    // of those
	offered   core.Gres

	lacksCPUs      bool // no column has any, so jobs take whole nodes
	hasConstraints bool // that column exists

	stored username.Stored
	users  username.Names // the specification's name for each of the export's

	recent map[requestKey]request
	shared map[uint64]*core.Submission // by a hash of most of their values
	seed   maphash.Seed
}

// requestKey has all cells that a request depends on.
type requestKey struct {
	asked
	allocation
	array    uint64 // in place of the allocation: the elements of an array have the request of the first
	offset   uint32
	deadline int64 // the submission time, if the line has a relative time

	script                         core.JobID // the job, if its #SBATCH options are known
	withoutListed, withoutExcluded bool       // the nodes that it ran on contradict its lists
}

// maxRecent bounds the cache of requests. Equal ones are mostly neighbours.
const maxRecent = 20_000

func newRequests(site Site) requests {
	r := requests{
		site: site, nodeCPUs: map[uint64]bool{}, recent: map[requestKey]request{}, shared: map[uint64]*core.Submission{}, seed: maphash.MakeSeed(),
		stored: username.NewStored(site.Spec), users: username.Names{},
	}
	for _, group := range site.Nodes {
		at := slices.IndexFunc(r.nodeKinds, func(kind simulation.Nodes) bool { return kind.Capacity == group.Capacity })
		if at < 0 {
			r.nodeKinds = append(r.nodeKinds, group)
		} else {
			r.nodeKinds[at].Count += group.Count
		}
		r.nodeCPUs[uint64(group.Capacity.CPUs)] = true
		r.offered = r.offered.Plus(group.Capacity.Gres.Minus(r.offered))
	}
	return r
}

func (r *requests) of(row *row, submitted time.Time) request {
	key := requestKey{asked: row.asked, allocation: row.allocation}
	if row.kind == simulation.OfComponent {
		key.offset = row.index
	} else if row.kind == simulation.OfElement && row.requested.cpus > 0 {
		key.array, key.allocation = row.id, allocation{}
	}
	if strings.Contains(row.line, "--dead") {
		key.deadline = row.submit
	}
	if _, known := r.site.Directives[core.JobID(row.id)]; known {
		key.script = core.JobID(row.id)
	}
	made := r.cached(row, key, submitted)
	if made.Submission == nil || row.noNodes {
		return made
	}
	key.withoutListed, key.withoutExcluded = contradictedNodes(made.Spec.On(), row.nodeList)
	if key.withoutListed || key.withoutExcluded {
		return r.cached(row, key, submitted)
	}
	return made
}

func (r *requests) cached(row *row, key requestKey, submitted time.Time) request {
	made, known := r.recent[key]
	if !known {
		if len(r.recent) == maxRecent {
			clear(r.recent)
		}
		made = r.rebuild(row, &key, submitted)
		r.recent[key] = made
	}
	return made
}

func (r *requests) rebuild(row *row, key *requestKey, submitted time.Time) request {
	made := r.fromLine(row, key, submitted)
	if made.complete {
		made.submitted = r.asSubmitted(made.Submission, row)
	}
	if made.Submission == nil || !r.addColumns(&made, row) {
		made = request{unsupported: made.unsupported, refusedScript: made.refusedScript, Submission: &core.Submission{
			Spec: core.JobSpec{Nodes: 1, Tasks: 1, CPUsPerTask: 1}, Payload: simulation.BatchPayload(), Options: []string{},
		}}
		if !r.addColumns(&made, row) {
			return request{}
		}
		if row.line != "" {
			made.gaps = append(made.gaps, "their command lines are unreadable, so their requests come from the other columns")
		}
	} else if !made.complete && !made.refusedScript && r.site.Spec != nil {
		made.gaps = append(made.gaps, "the #SBATCH lines of their scripts are not recorded, so the other columns stand for them")
	}
	made.order = simulation.SplitOrder(&made.Spec)
	made.Submission = r.share(made.Submission)
	return made
}

// asSubmitted returns a copy of a command line's submission, with its user and its name.
func (r *requests) asSubmitted(fromLine *core.Submission, row *row) *core.Submission {
	job := *fromLine
	job.Options = slices.Clone(job.Options)
	r.identify(&job.Spec, row)
	simulation.SplitOrder(&job.Spec)
	return r.share(&job)
}

func (r *requests) identify(spec *core.JobSpec, row *row) {
	spec.User, spec.Name = r.userName(cmp.Or(row.user, row.uid, "unknown")), cmp.Or(printable(row.name), spec.Name, "trace")
}

// share returns an earlier submission that equals one, or else that one with its own copy of each text.
func (r *requests) share(job *core.Submission) *core.Submission {
	spec := job.Spec
	spec.Terms = nil
	key := maphash.Comparable(r.seed, spec) ^ maphash.String(r.seed, job.Spec.On().Constraint)
	if known := r.shared[key]; known != nil && reflect.DeepEqual(known, job) {
		return known
	}
	for _, text := range []*string{&job.Spec.Name, &job.Spec.User, &job.Spec.Account, &job.Spec.Partition, &job.Spec.QOS} {
		*text = unique.Make(*text).Value()
	}
	r.shared[key] = job
	return job
}

// unapplied lists the options that decide no start, or whose values name files or users of another machine.
var unapplied = strings.Fields(`begin chdir clusters container container-image container-mounts container-name container-save
	container-workdir error export export-file get-user-env gid input mail-type mail-user nodefile output propagate uid wrap`)

// fromLine applies the options of a row's script and command line. Without a usable line, the request has no submission.
func (r *requests) fromLine(row *row, key *requestKey, submitted time.Time) (made request) {
	var site batch.Site
	if spec := r.site.Spec; spec != nil {
		site = func() ([]core.SiteOption, error) { return spec.Options, nil }
	}
	line := submitline.ReadOptions(strings.Clone(row.line), row.name, site)
	if line.Refused != nil {
		made.unsupported = unique.Make(line.Refused.Error()).Value()
		made.refusedScript = key.script != 0
	}
	if line.Program == "" {
		return made
	}
	var ofScript, ofLine []batch.Setting
	if int(key.offset) < len(line.Components) {
		ofLine = line.Components[key.offset]
	}
	if key.script != 0 && line.Program == "sbatch" {
		script, err := site.ParseOptions(r.site.Directives[key.script])
		if err != nil {
			made.unsupported = cmp.Or(made.unsupported, unique.Make("#SBATCH: "+err.Error()).Value())
			made.refusedScript = made.refusedScript || line.Clear
		} else if int(key.offset) < len(script.Parts) {
			ofScript, line.Whole = script.Parts[key.offset].Settings, line.Clear
		}
	}
	begins := slices.ContainsFunc(slices.Concat(ofScript, ofLine), func(s batch.Setting) bool { return s.Option.Name == "begin" })
	payload, options := simulation.BatchPayload(), batch.New(submitted.In(r.site.Zone.Location()))
	if line.Program != "sbatch" {
		payload = core.Payload{Argv: []string{"true"}}
	}
	err := options.Apply(slices.DeleteFunc(ofScript, key.ignores))
	if err == nil {
		err = options.Apply(slices.DeleteFunc(ofLine, key.ignores))
	}
	if err == nil {
		made.Submission, _, err = options.Submission(payload, "trace", batch.Submitter{User: "unknown", Directory: "/"})
	}
	if err != nil {
		made.unsupported = cmp.Or(made.unsupported, unique.Make(err.Error()).Value())
		made.refusedScript = made.refusedScript || (key.script != 0 && line.Whole)
		return made
	}
	made.Payload, made.Spec.Origin, made.complete = payload, nil, line.Whole
	made.Spec.Hold = made.Spec.Hold || begins // Eligible has the time
	made.Options = slices.DeleteFunc(made.Options, func(o string) bool { return strings.HasPrefix(o, "dependency=") })
	return made
}

// ignores reports whether an option stays out of the request.
func (k *requestKey) ignores(s batch.Setting) bool {
	isIndirect := strings.Contains(s.Value, "/") || core.HasHostFunctions(s.Value) // its nodes of that time are unknown
	switch s.Option.Name {
	case "nodelist":
		return isIndirect || k.withoutListed
	case "exclude":
		return isIndirect || k.withoutExcluded
	}
	return slices.Contains(unapplied, s.Option.Name)
}

// addColumns completes a request, and reports whether the result is valid.
func (r *requests) addColumns(made *request, row *row) bool {
	spec, terms := &made.Spec, *made.Spec.On()
	r.identify(spec, row)
	spec.Account, spec.QOS, spec.TimeLimit = cmp.Or(row.account, spec.Account), cmp.Or(row.qos, spec.QOS), cmp.Or(row.limit, spec.TimeLimit)
	if row.partition != "" && !slices.Contains(spec.Partitions(), row.partition) {
		spec.Partition, terms.Partitions = core.SplitPartitions(strings.Clone(row.partition))
	}
	if _, err := core.ParseConstraint(row.constraints); err == nil && r.hasConstraints && terms.Prefer == "" {
		terms.Constraint = unique.Make(row.constraints).Value()
	}
	terms.Reservation = cmp.Or(strings.Clone(row.reservation), terms.Reservation)
	terms.Licenses = cmp.Or(row.requested.licenses, terms.Licenses, row.allocated.licenses)
	terms.MinTime = min(terms.MinTime, spec.TimeLimit)
	spec.Terms = &terms
	contradicted := made.dropContradictedSize(row) || r.gotMoreByDefault(row)
	if (contradicted || !made.complete) && !r.addSize(made, row) {
		return false
	}
	r.addMemory(made, row)
	return spec.Validate() == nil
}

// userName returns the specification's name for a user of the export.
func (r *requests) userName(spelling string) string {
	if r.users[spelling] == "" {
		spelling = strings.Clone(spelling)
		r.users[spelling] = r.stored.Of(spelling)
	}
	return r.users[spelling]
}

// printable returns a job's name as Rowel accepts it.
func printable(name string) string {
	name = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, name)
	return strings.TrimSpace(strings.ToValidUTF8(name[:min(len(name), core.MaxNameBytes)], ""))
}
