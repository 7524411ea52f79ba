package batch

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

// distribution is the value of --distribution.
type distribution struct {
	nodes     string // block, cyclic, plane or arbitrary; empty: not given
	sockets   wire.SocketDistribution
	planeSize uint32 // 0: SLURM_DIST_PLANESIZE has it
	pack      bool
	text      string
}

func (r *Request) setDistribution(text string) error {
	d, err := parseDistribution(text)
	if err != nil {
		return err
	}
	r.steps.distribution = d
	r.contained["SLURM_DISTRIBUTION"], r.contained["ROWEL_DISTRIBUTION"] = d.text, d.text
	return nil
}

func parseDistribution(text string) (d distribution, err error) {
	d.text, d.nodes = strings.ToLower(text), "block"
	methods := ""
	for item := range strings.SplitSeq(d.text, ",") {
		switch {
		case item == "pack" || item == "nopack":
			d.pack = item == "pack"
		case methods != "" || item == "":
			return d, fmt.Errorf("invalid distribution %.80q: only pack or nopack can follow a comma", text)
		default:
			methods = item
		}
	}
	if size, isPlane := strings.CutPrefix(methods, "plane="); isPlane {
		d.nodes = "plane"
		return d, setCount(&d.planeSize, size, core.MaxTasksPerJob)
	}
	levels := strings.Split(methods, ":")
	switch levels[0] {
	case "", "*":
	case "block", "cyclic", "plane", "arbitrary":
		d.nodes = levels[0]
	default:
		return d, fmt.Errorf("invalid distribution %.80q over nodes: use block, cyclic, plane=N or arbitrary", levels[0])
	}
	for i, level := range levels[1:] {
		if i > 1 || !slices.Contains([]string{"*", "block", "cyclic", "fcyclic"}, level) {
			return d, fmt.Errorf("invalid distribution %.80q: sockets and cores each take block, cyclic, fcyclic or *", text)
		}
	}
	if len(levels) > 1 {
		d.sockets = socketDistribution(levels[1])
	}
	return d, nil
}

func socketDistribution(level string) wire.SocketDistribution {
	switch level {
	case "block":
		return wire.SocketDistribution_SOCKET_DISTRIBUTION_BLOCK
	case "fcyclic":
		return wire.SocketDistribution_SOCKET_DISTRIBUTION_FULL_CYCLIC
	}
	return wire.SocketDistribution_SOCKET_DISTRIBUTION_UNSPECIFIED
}

// parseFile parses a small text file that a user has written. If that fails, an invisible character is the likely cause.
func parseFile[T any](path string, parse func(string) (T, error)) (parsed T, err error) {
	content, err := inputfile.ReadSmallText(path)
	if err != nil {
		return parsed, err
	}
	if parsed, err = parse(string(content)); err == nil {
		return parsed, nil
	}
	if problem := inputfile.CheckCharacters(content); problem != nil {
		err = problem
	}
	return parsed, fmt.Errorf("%s: %w", path, err)
}

// distribute sets the distribution over nodes and sockets. SLURM_HOSTFILE selects the arbitrary one, unless nodes are listed.
func (r *Request) distribute(request *wire.StepRequest, values map[string]string) (err error) {
	d := r.steps.distribution
	request.SocketDistribution = d.sockets
	switch hostfile := values["SLURM_HOSTFILE"]; {
	case hostfile != "" && r.terms.NodeList == "":
		request.Distribution = wire.Distribution_DISTRIBUTION_ARBITRARY
		if request.Nodes, err = parseFile(hostfile, parseHostfile); err != nil {
			return fmt.Errorf("SLURM_HOSTFILE: %w", err)
		}
	case d.nodes == "arbitrary":
		request.Distribution = wire.Distribution_DISTRIBUTION_ARBITRARY
		if r.terms.NodeList != "" {
			request.Nodes, err = parseHostfile(r.terms.NodeList) // which keeps repeated names
		}
	case d.nodes == "cyclic":
		request.Distribution = wire.Distribution_DISTRIBUTION_CYCLIC
	case d.nodes == "plane":
		request.Distribution, request.PlaneSize = wire.Distribution_DISTRIBUTION_PLANE, d.planeSize
		if d.planeSize == 0 && setCount(&request.PlaneSize, values["SLURM_DIST_PLANESIZE"], core.MaxTasksPerJob) != nil {
			return fmt.Errorf("--distribution: missing plane size: write plane=N, or set SLURM_DIST_PLANESIZE")
		}
	case d.pack:
		request.Distribution = wire.Distribution_DISTRIBUTION_PACK
	}
	return err
}

// parseHostfile returns the node of each task. The file has host lists, each optionally followed by *COUNT, and comments
// that begin with #.
func parseHostfile(text string) (nodes []string, err error) {
	hostItem := regexp.MustCompile(`(?:\[[^\]]*\]|[^\s,])+`) // commas within brackets separate nothing
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for _, item := range hostItem.FindAllString(line, -1) {
			list, count, repeated := strings.Cut(item, "*")
			times := uint32(1)
			names, err := core.ExpandHosts(list)
			if err == nil && repeated {
				err = setCount(&times, count, core.MaxTasksPerJob)
			}
			if err == nil && len(nodes)+len(names)*int(times) > core.MaxTasksPerJob {
				err = fmt.Errorf("more than %d tasks", core.MaxTasksPerJob)
			}
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
			for _, name := range names {
				nodes = append(nodes, slices.Repeat([]string{name}, int(times))...)
			}
		}
	}
	if len(nodes) == 0 {
		return nil, fmt.Errorf("no node names: list one for each task")
	}
	return nodes, nil
}
