// Package sitedir reads a cluster from a directory that "rowel import slurm" or "rowel assess" has written, for the
// simulator. It also defines the files that an assessment adds.
package sitedir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/simulation"
)

// Cluster is a specification with its nodes and data feeds.
type Cluster struct {
	Spec *core.ClusterSpec // nil: none
	Path string            // of the specification's file; empty: it has none

	Nodes      []simulation.Nodes
	Identities []simulation.Identity
	Feeds      map[string][]byte
}

const (
	maxFileBytes = 64 << 20
	feedSuffix   = "-feed.conf"
)

// ReadSpec reads a specification, and the agents' files and the feeds beside it. The path may be its directory.
func ReadSpec(path string, warnings io.Writer) (*Cluster, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		path = filepath.Join(path, slurmimport.SpecFile)
	}
	text, err := inputfile.ReadText(path, maxFileBytes)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the specification: %w", command.TrimPathError(err))
	}
	spec, err := config.ParseSpec(path, text)
	if err != nil {
		return nil, &command.ExitError{Code: core.ExitBadInput, Err: err}
	}
	command.WarnAll(warnings, config.RetiredKeys(path, text))
	var files []slurmimport.File
	entries, err := os.ReadDir(filepath.Dir(path))
	for _, entry := range entries {
		name := entry.Name()
		if isAgent, _ := filepath.Match("agent-*.hcl", name); isAgent || strings.HasSuffix(name, feedSuffix) {
			contents, unread := inputfile.Read(filepath.Join(filepath.Dir(path), name), maxFileBytes)
			if isAgent { // a feed stays bytes
				contents = inputfile.Decode(contents)
			}
			files, err = append(files, slurmimport.File{Name: name, Contents: contents}), errors.Join(err, unread)
		}
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the files beside %s: %w", path, err)
	}
	cluster, err := Imported(spec, files)
	if cluster != nil {
		cluster.Path = path
	}
	return cluster, err
}

// Imported returns the cluster of an import's files. A node without a memory size has unlimited memory.
func Imported(spec *core.ClusterSpec, files []slurmimport.File) (*Cluster, error) {
	spec.Normalize()
	c, seen := &Cluster{Spec: spec, Feeds: map[string][]byte{}}, map[string]bool{}
	for _, file := range files {
		if name, isFeed := strings.CutSuffix(file.Name, feedSuffix); isFeed {
			c.Feeds[name] = file.Contents
			continue
		}
		names := slices.DeleteFunc(slurmimport.NodesOf(file.Contents), func(name string) bool { return seen[name] })
		if len(names) == 0 {
			continue
		}
		parsed, err := config.Parse(file.Name, file.Contents)
		if err != nil {
			return nil, &command.ExitError{Code: core.ExitBadInput, Err: err}
		}
		capacity, err := capacityOf(&parsed.Agent)
		if err != nil {
			return nil, core.Errorf(core.Invalid, "%s: %w", file.Name, err)
		}
		for _, name := range names {
			c.AddNode(name, capacity, parsed.Agent.Labels)
			seen[name] = true
		}
	}
	return c, nil
}

func capacityOf(agent *config.Agent) (core.Resources, error) {
	if agent.CPUs <= 0 {
		return core.Resources{}, errors.New("agent.cpus is not set, and a simulated node cannot detect it")
	}
	memory := uint64(max(agent.Memory-agent.ReservedMemory, 0) / config.MiB)
	capacity := core.Resources{CPUs: uint32(agent.CPUs), MemoryMiB: cmp.Or(memory, core.MaxMemoryMiB)}
	if agent.Gres == "none" {
		return capacity, nil
	}
	var err error
	if capacity.Gres, err = core.ParseGres(agent.Gres); err != nil {
		return capacity, fmt.Errorf("agent.gres: %w", err)
	}
	return capacity, nil
}

// AddNode adds a named node.
func (c *Cluster) AddNode(name string, capacity core.Resources, labels map[string]string) {
	c.Nodes = append(c.Nodes, simulation.Nodes{Count: 1, Capacity: capacity})
	c.Identities = append(c.Identities, simulation.Identity{Name: name, Labels: labels})
}

// Size returns the number of nodes.
func (c *Cluster) Size() (nodes int) {
	for _, group := range c.Nodes {
		nodes += group.Count
	}
	return nodes
}

// NameNodes gives generated nodes the names that the specification's partitions list, in the order of those names. Further
// nodes join the default partition. It returns a warning if the numbers differ.
func (c *Cluster) NameNodes() (warning string) {
	var listed []string
	for _, p := range c.Spec.Partitions {
		names, _ := core.ExpandHosts(p.Nodes) // the specification is valid
		listed = append(listed, names...)
	}
	slices.SortFunc(listed, core.CompareHosts)
	if listed = slices.Compact(listed); len(listed) == 0 {
		return ""
	}
	var further []string
	c.Identities = make([]simulation.Identity, c.Size())
	for i := range c.Identities {
		if i < len(listed) {
			c.Identities[i].Name = listed[i]
			continue
		}
		c.Identities[i].Name = fmt.Sprintf("added%06d", len(further)+1)
		further = append(further, c.Identities[i].Name)
	}
	for i, p := range c.Spec.Partitions {
		if p.Default && p.Nodes != "" && len(further) > 0 {
			c.Spec.Partitions[i].Nodes += "," + core.FoldHosts(further)
		}
	}
	switch {
	case len(further) > 0:
		return fmt.Sprintf("the partitions list %d nodes: the other %d of --nodes join the default partition", len(listed), len(further))
	case len(listed) > c.Size():
		return fmt.Sprintf("the partitions list %d nodes: --nodes has only the first %d", len(listed), c.Size())
	}
	return ""
}
