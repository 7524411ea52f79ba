package scontrol

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

func entities() []keyword {
	nothing := func(*session, []string) error { return nil }
	return []keyword{
		{"jobs jobid", showJobs},
		{"nodes nodename", showNodes},
		{"partitions partitionname", showPartitions},
		{"reservations reservationname", showReservations},
		{"steps stepid", showSteps},
		{"config configuration", showConfig},
		{"hostnames", showHostnames},
		{"hostlist", func(s *session, args []string) error { return showHostlist(s, args, false) }},
		{"hostlistsorted", func(s *session, args []string) error { return showHostlist(s, args, true) }},
		{"licenses", showLicenses},
		{"topology", showTopology},
		{"assoc_mgr cache", showAssociations},
		{"burstbuffer federations", nothing},
		{"frontendname", func(s *session, _ []string) error { return s.writeRecords("nodes", nil) }},
		refused("aliases", "an agent serves one node; use \"scontrol show node\""),
		refused("daemons", `use "rowel status"`),
		refused("slurmd", `use "rowel node show"`),
		refused("bbstat dwstat", "Rowel has no burst buffers"),
	}
}

// show handles "show ENTITY [ID...]" and "show ENTITY=ID".
func show(s *session, args []string) error {
	if len(args) == 0 {
		return usagef("too few arguments for keyword:show: name an entity such as job, node, partition or config")
	}
	name, id, attached := strings.Cut(args[0], "=")
	entity := find(entities(), name)
	if entity == nil {
		return usagef("invalid entity:%.80q for keyword:show: use job, step, node, partition, reservation, config, "+
			"hostnames, hostlist, licenses, topology or assoc_mgr", name)
	}
	if args = slices.Clone(args[1:]); attached {
		args = slices.Insert(args, 0, id)
	}
	return entity.run(s, args)
}

// identifiers joins arguments to one list, without keys such as JobId=.
func identifiers(args []string) string {
	items := view.List(args, func(arg string) string { return arg[strings.Index(arg, "=")+1:] })
	return strings.Trim(join(items), ",")
}

// maxListedHosts leaves room for a name for each task of a large job.
const maxListedHosts = 1 << 22

// hosts expands the arguments of hostnames and hostlist: host lists, a file of names, or else the job's nodes.
func hosts(args []string) (names []string, _ error) {
	list := cmp.Or(join(args), os.Getenv("SLURM_JOB_NODELIST"), os.Getenv("SLURM_NODELIST"))
	if strings.HasPrefix(list, "/") {
		content, err := inputfile.ReadText(list, inputfile.MaxHostFileBytes)
		if err != nil {
			return nil, command.AsInvalid(err)
		}
		list = string(content)
	}
	inSet := false
	for _, item := range strings.FieldsFunc(list, func(r rune) bool {
		inSet = r == '[' || inSet && r != ']'
		return r == ',' && !inSet || unicode.IsSpace(r)
	}) {
		some, err := core.ExpandHosts(item) // one item at a time, because repeated names are kept
		if item == null {                   // scripts pass on what "show config" prints for an empty list
			some = []string{null}
		} else if err != nil {
			return nil, usagef("%w", err)
		}
		if len(names)+len(some) > maxListedHosts {
			return nil, usagef("host list too long: the limit is %d names", maxListedHosts)
		}
		names = append(names, some...)
	}
	if len(names) == 0 {
		return nil, usagef("host list is empty: give one, or run this in a job")
	}
	return names, nil
}

func showHostnames(s *session, args []string) error {
	names, err := hosts(args)
	if err != nil {
		return err
	}
	return s.printf("%s\n", strings.Join(names, "\n"))
}

func showHostlist(s *session, args []string, sorted bool) error {
	names, err := hosts(args)
	if err != nil {
		return err
	}
	if sorted {
		slices.SortFunc(names, core.CompareHosts)
	}
	return s.printf("%s\n", core.FoldHostsInOrder(names))
}
