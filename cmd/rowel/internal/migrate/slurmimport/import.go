// Package slurmimport converts a Slurm cluster's configuration to a specification and to the configuration files of
// controllers and agents.
//
// A converter takes the settings that it understands. Every setting that is left over becomes a Note, so a key that
// this package has never heard of is still reported. A partition whose access rules cannot be expressed is closed.
package slurmimport

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/keyword"
	"github.com/rowelhq/rowel/core"
)

// Input names the files of a Slurm cluster. Only SlurmConf is required.
type Input struct {
	SlurmConf string

	// These default to the files of their usual names beside SlurmConf, if they exist.
	GresConf, TopologyConf, CgroupConf string

	EnrootConf string // default: beside SlurmConf, in ../enroot, or in /etc/enroot

	Dump string // written by "sacctmgr dump"
	QOS  string // the output of "sacctmgr -P show qos"

	Port int // of the controllers' API

	FirstJobID uint32 // above the IDs of a running Slurm; 0: from SlurmConf
	LoginNodes string // the host list for rights.login_nodes

	Live *Live // nil: only the files are read

	// UserNames resolves the users of Dump. If it is nil, they keep their spelling.
	UserNames func(spellings ...string) (username.Names, error)

	KeepSource bool // the controllers' file names SlurmConf for "scontrol reconfigure"

	// Cluster has the accounts, users and QOS to which SlurmConf refers, in place of Dump and QOS. It may be nil.
	Cluster *core.ClusterSpec
}

// Result is a converted cluster.
type Result struct {
	Spec  *core.ClusterSpec
	Files []File
	Notes []Note // by kind, then in the order of the input

	Scheduling Scheduling
	Source     Source
}

// File is a file to write.
type File struct {
	Name     string // without a directory
	Nodes    string // of an agent's configuration: the host list that it is for, or ALL for dynamic nodes
	Contents []byte
}

// importer is the state of one conversion.
type importer struct {
	Input
	report
	global  settings // the lines of slurm.conf that describe no node or partition
	records map[string][]slurmconf.Record
	spec    core.ClusterSpec
	read    map[string]bool // files, by absolute path

	nodes       []*node
	nodeNamed   map[string]*node
	setFeatures settings // by node set
	dynamic     settings // by the feature that selects dynamic nodes; "" for all
	qos         map[string]*qos
	accounts    map[string]*account
	users       map[string]*user
	limits      limitsConfig
	memoryLimit *setting // the first limit of an account or QOS on memory
	sharedUsage *setting // the first of a user's further associations in one account
	firstBudget *setting
	daemons     daemons

	topologyKeys topologyKeys

	partitionPower []powerTimes
	submitScript   string
	ctldParameters *setting // SlurmctldParameters, once a converter has taken it
}

// Import converts a cluster. Syntax errors and invalid values give an error with a line for each. With KeepSource or
// Cluster, so do unknown keys and lost files.
func Import(in Input) (*Result, error) {
	im, err := readNodes(in)
	if err != nil {
		return nil, err
	}
	given := maps.Clone(im.global) // the converters take theirs out
	im.addDefaults()
	im.convertDaemons()
	im.reportSPANK()
	im.convertEnroot()
	if in.Cluster != nil {
		im.useClusterAccounting()
	}
	im.convertAccounting()
	im.keepAssociationsOptional(given)
	if in.Live != nil {
		im.useLivePartitions()
	}
	im.convertPartitions()
	im.convertSite()
	if in.Live != nil {
		im.addLiveLicenses()
	}
	im.convertPolicy()
	im.reportSiblings()
	if err := im.err(); err != nil {
		return nil, err
	}
	if im.spec.Normalize(); in.Live != nil && in.Live.Amend != nil {
		in.Live.Amend(&im.spec)
		im.spec.Normalize()
	}
	files, err := im.files()
	if err != nil {
		return nil, err
	}
	notes := im.finish()
	return &Result{
		Spec: &im.spec, Files: files, Notes: notes, Scheduling: schedulingOf(given, &im.spec, notes), Source: im.source(given, notes),
	}, nil
}

// Node is a compute node's name and the resources that it offers. A memory of 0 means that slurm.conf gives none.
type Node struct {
	Name string
	core.Resources
	Labels map[string]string
}

// Nodes returns the nodes of a slurm.conf.
func Nodes(slurmConf string) ([]Node, error) {
	im, err := readNodes(Input{SlurmConf: slurmConf})
	if err != nil {
		return nil, err
	}
	nodes := make([]Node, len(im.nodes))
	for i, n := range im.nodes {
		nodes[i] = Node{Name: n.name, Labels: n.labels(), Resources: core.Resources{CPUs: n.cpus, MemoryMiB: n.memory - n.reservedMemory, Gres: n.gres}}
	}
	return nodes, im.err()
}

func readNodes(in Input) (*importer, error) {
	im := &importer{
		Input: in, global: settings{}, records: map[string][]slurmconf.Record{}, nodeNamed: map[string]*node{},
		qos: map[string]*qos{}, accounts: map[string]*account{}, users: map[string]*user{},
		setFeatures: settings{}, dynamic: settings{}, read: map[string]bool{absolute(in.Dump): true, absolute(in.QOS): true},
	}
	records := im.readConf(in.SlurmConf, keyword.SlurmConf())
	for _, record := range records {
		im.sort(record)
	}
	if err := im.err(); err != nil {
		return nil, err
	}
	if len(records) == 0 {
		return nil, errors.New(in.SlurmConf + ": the file has no settings")
	}
	if s := im.take(im.global, "clustername"); s != nil {
		if im.spec.Slurm.ClusterName = strings.ToLower(s.Value); core.ValidateNodeName(s.Value) != nil {
			im.invalid(s, "up to 63 letters, digits, '-', '_' and '.'")
		}
	}
	if in.Live != nil {
		im.useLiveSettings()
		im.addLiveNodes()
	}
	im.convertNodes()
	im.convertGres()
	if in.Live != nil {
		im.updateLiveNodes()
	}
	return im, nil
}

// sort files the settings of a line of slurm.conf under global or records.
func (im *importer) sort(record slurmconf.Record) {
	for i, s := range record {
		switch name := s.Name(); name {
		case "nodename", "partitionname", "nodeset", "downnodes", "frontendname":
			im.records[name] = append(im.records[name], record[i:])
			return
		case "slurmctldhost", "prolog", "epilog", "prologslurmctld", "epilogslurmctld":
			im.records[name] = append(im.records[name], record[i:i+1])
		case "poweraction":
			im.noteAll(Unsupported, record[i:], "write the program's path in SuspendProgram, ResumeProgram or RebootProgram")
			return
		default:
			if inList(recordKeys, name) {
				im.fail(s.Errorf("%s is outside a NodeName or PartitionName line: end the line before it with \\", s.Key))
			}
			im.global[name] = s
		}
	}
}

// recordKeys are valid only in the line of a node or partition. Elsewhere they mean that a continuation is broken.
const recordKeys = "nodes default state maxtime defaulttime maxnodes minnodes allowaccounts allowgroups allowqos " +
	"denyaccounts denyqos qos rootonly cpus realmemory gres feature features weight sockets"

// readConf reads a configuration file, and registers its settings for the report.
func (im *importer) readConf(path string, syntax *keyword.Syntax) []slurmconf.Record {
	conf, err := slurmconf.ReadConf(path, im.spec.Slurm.ClusterName)
	if err != nil {
		im.fail(err)
		return nil
	}
	im.registerConf(conf, path)
	im.checkSpelling(syntax, conf.Records...)
	im.checkIncludePatterns(conf.Unmatched)
	return conf.Records
}

func (im *importer) registerConf(conf *slurmconf.Conf, path string) {
	for _, file := range conf.Files {
		im.read[absolute(file)] = true
	}
	im.register(conf.Records...)
	im.register(conf.Relocated, conf.Unmatched)
	for _, s := range conf.Relocated {
		im.note(Changed, s, "not found here; read from %s instead", filepath.Dir(path))
		im.refuse(s, "Include: file not found: %s", s.Value)
	}
	for _, s := range conf.Unmatched {
		im.note(Restriction, s, "matches no file here, so any settings in such files are missing")
	}
}

// readOptional reads the given file, or else the one of that name beside slurm.conf if there is one.
func (im *importer) readOptional(given, name string, syntax *keyword.Syntax) []slurmconf.Record {
	path := cmp.Or(given, im.beside(name))
	if _, err := os.Lstat(path); given == "" && errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return im.readConf(path, syntax)
}
