package simulatecmd

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/podfile"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/sacctfile"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/simulation"
)

// workload is the input of a simulation.
type workload struct {
	*simulation.Workload
	title      string                  // source of the jobs
	trace      *simulation.Trace       // nil: the source has more than sizes
	assessment *sitedir.Assessment     // nil: the source is another
	slurm      *slurmimport.Scheduling // of the record; nil: Slurm has not made it

	baseline *side
	changed  *side // nil: none
	paced    *side // likewise
	offline  bool  // the command is "rowel assess", which asks no controller for plugins

	exempts        bool // the jobs that ran are exempt from what the baseline would refuse
	optionalChange bool // the change is an assessment's default

	zone         core.ZoneRule
	since, until time.Time // zero: not given
}

// side is one of the configurations to compare.
type side struct {
	sitedir.Cluster
	specName       string // for the reader; empty: there is no specification
	installed      bool   // the specification is the cluster's own, whose plugins it has
	direct         bool   // the specification's shipped policies run as native code, which counts no fuel
	policy, config string // of the flags; empty: the specification's policy

	pace *simulation.Pace // without Between; nil: Rowel's own

	specNodes sitedir.Cluster // has the nodes that came with the specification, even if a flag replaces them
}

// openWorkload reads the jobs and the baseline from a trace, an assessment, the cluster's history or the generator.
func openWorkload(c *cli.Context, path string, offline bool) (s *workload, err error) {
	s = &workload{title: path, offline: offline, baseline: &side{config: c.String("config")}}
	if c.IsSet("policy") || c.IsSet("config") {
		s.baseline.policy = c.String("policy")
	}
	spec := c.String("spec")
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		if s.assessment, err = sitedir.ReadAssessment(path); err != nil {
			return nil, err
		}
		spec, path = cmp.Or(spec, path), filepath.Join(path, sitedir.JobsFile)
	}
	if err := cmp.Or(s.readPeriod(c), s.baseline.open(c, spec)); err != nil {
		return nil, err
	}
	switch {
	case path != "" || c.IsSet("trace"):
		err = s.read(c, path)
	case c.Bool("from-history"):
		err = s.fetch(c)
	default:
		err = s.generate(c)
	}
	if err == nil && s.Measured() == 0 {
		err = core.Errorf(core.Invalid, "%s has no job that started and ended in the period: choose a longer one", s.title)
	}
	if err != nil {
		return nil, err
	}
	s.exempts = s.baseline.Spec != nil && s.recordOutranks(c)
	return s, s.baseline.labelNodes(c)
}

// isRecorded reports whether the jobs have run on a real cluster.
func (s *workload) isRecorded(c *cli.Context) bool {
	return s.offline || c.IsSet("trace") || c.Bool("from-history")
}

func (s *workload) compares(c *cli.Context) bool {
	return s.offline || c.IsSet("against") || c.IsSet("against-spec")
}

// recordOutranks reports whether the baseline stands for the cluster of the record. A specification that is named without a
// comparison is one to be tried, and binds.
func (s *workload) recordOutranks(c *cli.Context) bool {
	return s.isRecorded(c) && !c.IsSet("fill") && (s.compares(c) || !c.IsSet("spec"))
}

// exemptsLostJobs reports whether the jobs that a run of the baseline has not started become exempt too. A rule, a policy
// or a fault that the user has named to try it may keep them pending.
func (s *workload) exemptsLostJobs(c *cli.Context) bool {
	tries := !s.compares(c) && slices.ContainsFunc([]string{"rule", "policy", "config"}, c.IsSet)
	return s.exempts && !tries && !hasOperations(c)
}

// restoresNodes reports whether nodes that only the record has are added. The nodes that a user gives to try them are not
// extended.
func (s *workload) restoresNodes(c *cli.Context) bool {
	tries := c.IsSet("nodes") || c.IsSet("inventory") || (c.IsSet("slurm-conf") && !s.compares(c))
	return s.baseline.Spec != nil && s.recordOutranks(c) && !tries
}

// siteZone returns the time zone of --time-zone, or else this machine's.
func siteZone(c *cli.Context) (core.ZoneRule, error) {
	if !c.IsSet("time-zone") {
		if local := core.ZoneRule(inputfile.LocalZoneRule()); local.Valid() {
			return local, nil
		}
		return "", nil
	}
	zone := core.ZoneRule(inputfile.ZoneRuleOf(c.String("time-zone")))
	if !zone.Valid() {
		return "", command.UsageErrorf("%s: unknown --time-zone %.80q: give a name such as Europe/Berlin", command.Name(c), c.String("time-zone"))
	}
	return zone, nil
}

func (s *workload) readPeriod(c *cli.Context) (err error) {
	if s.zone, err = siteZone(c); err != nil {
		return err
	}
	if s.assessment != nil && !c.IsSet("time-zone") {
		s.zone = s.assessment.TimeZone
	}
	return s.parsePeriod(c)
}

// parsePeriod reads --since and --until in the workload's zone. Those of "rowel assess" have chosen the assessment's period.
func (s *workload) parsePeriod(c *cli.Context) (err error) {
	for _, flag := range []struct {
		name string
		to   *time.Time
	}{{"since", &s.since}, {"until", &s.until}} {
		if !c.IsSet(flag.name) || s.offline {
			continue
		}
		if *flag.to, err = notation.ParsePoint(c.String(flag.name), time.Now().In(s.zone.Location())); err != nil {
			return command.UsageErrorf("%s: --%s: %w", command.Name(c), flag.name, err)
		}
	}
	return nil
}

// Limits of a trace file.
const (
	maxTraceBytes = 2 << 30
	maxTraceNodes = 1 << 20
)

// readInput passes the text of a file to read, uncompressed if it is gzip. kind names the file if it cannot be opened.
func readInput(kind, path string, read func(*bufio.Reader) error) error {
	file, err := os.Open(path)
	if err != nil {
		return core.Errorf(core.Invalid, "read the %s: %w", kind, command.TrimPathError(err))
	}
	defer file.Close()
	plain := io.Reader(bufio.NewReader(file))
	if magic, _ := plain.(*bufio.Reader).Peek(2); string(magic) == "\x1f\x8b" {
		plain, err = gzip.NewReader(plain)
	}
	if err == nil {
		err = read(bufio.NewReaderSize(inputfile.Text(inputfile.Limit(plain, "uncompressed", maxTraceBytes)), 64<<10))
	}
	if err != nil {
		return core.Errorf(core.Invalid, "%s: %w", path, err)
	}
	return nil
}

// read loads a trace file.
func (s *workload) read(c *cli.Context, path string) error {
	var recorded *simulation.Recorded
	var history *simulation.History
	err := readInput("trace", path, func(text *bufio.Reader) error {
		start, err := text.Peek(text.Size())
		switch {
		case err != nil && err != io.EOF:
			return err
		case podfile.Recognize(start):
			return s.readPods(c, text)
		case sacctfile.Recognize(start):
			history, err = s.readSacct(c, text, start)
		default:
			s.trace, recorded, err = simulation.ReadRecordedSWF(text)
		}
		return err
	})
	if err != nil {
		return err
	}
	if history != nil {
		return s.useHistory(c, history)
	}
	if s.baseline.Nodes == nil && s.baseline.Spec != nil && s.trace.MaxCPUs == 0 {
		err = s.baseline.fetchNodes(c)
	} else if s.baseline.Nodes == nil {
		err = s.useNodesOfHeader(c)
	}
	if err != nil {
		return err
	}
	return s.useTrace(c, recorded)
}

const unknownScheduling = "Slurm's SchedulerParameters, such as bf_interval and bf_max_job_user, delay jobs that Rowel starts, and no " +
	"specification has them. Give --slurm-conf to see their effect."

// readSacct reads an export that begins with start.
func (s *workload) readSacct(c *cli.Context, from io.Reader, start []byte) (*simulation.History, error) {
	b := s.baseline
	s.slurm = &slurmimport.Scheduling{Differences: []string{unknownScheduling}}
	if s.assessment != nil {
		s.slurm = &s.assessment.Scheduling
	}
	if reshapes := c.IsSet("fill") || c.IsSet("preempting-users"); c.IsSet("slurm-conf") && !reshapes {
		s.importSlurmConf(c, b.Spec == nil && sacctfile.HasPartitions(start))
	}
	if b.Nodes == nil && b.Spec != nil {
		if err := b.fetchNodes(c); err != nil {
			return nil, err
		}
	}
	site := sacctfile.Site{Zone: s.zone, Nodes: b.Nodes, Spec: b.Spec}
	if s.assessment != nil {
		site.Directives = s.assessment.Directives
	}
	history, err := sacctfile.Read(from, site)
	if err == nil && b.Nodes == nil {
		err = errors.New("sacct does not describe the nodes: give --slurm-conf or --nodes")
	}
	if err == nil && s.assessment != nil {
		s.assessment.AddTo(history)
	} else if err == nil && b.Spec != nil {
		history.Gaps.Add(`an export has no outages of nodes and no past reservations, which "rowel assess" reads`, 0)
	}
	return history, err
}

func (s *workload) useNodesOfHeader(c *cli.Context) error {
	nodes, cpus := s.trace.MaxNodes, s.trace.MaxCPUs
	if cpus == 0 {
		return core.Errorf(core.Invalid, "%s does not give the size of its machine: give --nodes", s.title)
	}
	if nodes = min(max(nodes, 1), cpus); nodes > maxTraceNodes {
		return core.Errorf(core.Invalid, "%s: MaxNodes is %d, the limit is %d: correct it or give --nodes", s.title, nodes, maxTraceNodes)
	}
	s.baseline.generateNodes(c, []simulation.Nodes{{Count: int(nodes), Capacity: core.Resources{CPUs: cpus / nodes, MemoryMiB: core.MaxMemoryMiB}}})
	return nil
}

// useHistory rebuilds the workload. The options that draw other jobs from it keep only the sizes.
func (s *workload) useHistory(c *cli.Context, h *simulation.History) error {
	h.Since, h.Until = cmp.Or(s.since, h.Since), cmp.Or(s.until, h.Until)
	s.Workload = h.Rebuild(s.baseline.Spec)
	if c.IsSet("fill") || c.Float64("heterogeneous") > 0 {
		s.trace, s.since, s.until = s.Sizes(), time.Time{}, time.Time{}
		command.WarnAll(c.App.ErrWriter, s.trace.AdaptGres(s.baseline.Nodes))
		if err := s.useTrace(c, nil); err != nil {
			return err
		}
		s.Gaps.Add("--heterogeneous keeps only the sizes, users and accounts of the jobs", 0)
		return nil
	}
	var restored []simulation.Nodes
	if s.restoresNodes(c) {
		restored = s.RestoreNodes(s.baseline.Nodes, s.baseline.Identities)
	}
	if len(restored) > 0 {
		s.Gaps.Add(fmt.Sprintf("the record has nodes that the cluster lacks, so all sides get these %d, with sizes that follow from their jobs",
			len(restored)), 0)
	}
	s.AdaptGres(slices.Concat(s.baseline.Nodes, restored))
	if s.baseline.Spec == nil {
		s.DropSiteNames()
		s.Gaps.Add("there is no specification, so each partition has all nodes, and no weights or limits apply: give --spec", 0)
	}
	return nil
}

// useTrace converts the trace. recorded may be nil.
func (s *workload) useTrace(c *cli.Context, recorded *simulation.Recorded) error {
	s.trace.SplitJobs(s.baseline.Nodes, c.Float64("heterogeneous"), c.Uint64("seed"))
	if s.Workload = s.trace.Workload(s.baseline.Nodes, recorded); c.IsSet("time-zone") {
		s.Zone = s.zone
	}
	if s.since.IsZero() && s.until.IsZero() {
		return nil
	}
	if !s.Dated {
		return command.UsageErrorf("%s: --since and --until require a workload with dates", command.Name(c))
	}
	if !c.IsSet("time-zone") && s.zone != s.Zone { // the times of the flags are the trace's
		s.zone = s.Zone
		if err := s.parsePeriod(c); err != nil {
			return err
		}
	}
	s.Cut(s.since, s.until)
	return nil
}

// generate creates a synthetic trace.
func (s *workload) generate(c *cli.Context) error {
	jobs, load := c.Int("jobs"), c.Float64("load")
	if jobs < 1 || jobs > 10_000_000 || load <= 0 || load > 10 {
		return command.UsageErrorf("%s: --jobs must be from 1 to 10000000, and --load above 0 and at most 10", command.Name(c))
	}
	if s.baseline.Nodes == nil {
		s.baseline.generateNodes(c, []simulation.Nodes{{Count: 100, Capacity: core.Resources{CPUs: 64, MemoryMiB: core.MaxMemoryMiB}}})
	}
	cpus, _ := s.baseline.capacity()
	s.trace = simulation.Synthetic(c.Uint64("seed"), jobs, uint32(min(cpus, 1<<31)), load)
	s.title = fmt.Sprintf("synthetic, seed %d, load %g", c.Uint64("seed"), load)
	return s.useTrace(c, nil)
}

// addChange adds the side of --against-spec, and of --against if that applies. It has what these leave of the baseline.
func (s *workload) addChange(c *cli.Context, against bool) error {
	if !against && !c.IsSet("against-spec") {
		if c.IsSet("against-config") {
			return command.UsageErrorf("%s: --against-config requires --against", command.Name(c))
		}
		return nil
	}
	s.changed = new(*s.baseline)
	if against {
		s.changed.policy, s.changed.config = c.String("against"), c.String("against-config")
	}
	if !c.IsSet("against-spec") {
		return nil
	}
	if s.baseline.Spec == nil {
		return command.UsageErrorf("%s: --against-spec requires a specification to compare with: give --spec", command.Name(c))
	}
	return s.changed.replaceSpec(c, c.String("against-spec"))
}
