package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/synthetic"
)

// nodes are what a check is asked about.
func (t *trial) nodes() []question {
	at := func(n uint64) *uint64 { return &n }
	offset, gpus := int64(-3), uint32(4)
	return []question{
		t.node("a node of which all is known", abi.Facts{
			CPUs: 64, MemoryMiB: at(256_000), AvailableMiB: at(128_000), Load1: 12.5, Load5: 10, Load15: 8, Jobs: 3,
			BootID: "6f0c", UptimeSeconds: 1_000_000, ClockOffset: &offset, GPUs: &gpus,
			Filesystems: []abi.Filesystem{{Path: "/", SizeMiB: 100_000, FreeMiB: 50_000, Inodes: 1_000_000, InodesFree: 900_000}},
		}),
		t.node("a node of which nothing is known", abi.Facts{}),
		t.node("a node that has run out of everything", abi.Facts{
			CPUs: 1, MemoryMiB: at(1000), AvailableMiB: at(0), Load1: 1000, Load5: 1000, Load15: 1000, Jobs: 1, GPUs: new(uint32),
			Filesystems: []abi.Filesystem{{Path: "/", SizeMiB: 100_000, Inodes: 1_000_000, ReadOnly: true}, {Path: "/none"}},
		}),
	}
}

func (t *trial) node(name string, facts abi.Facts) question {
	return t.healthCheck(name, &abi.CheckRequest{Node: "n1", Now: synthetic.Now, Facts: facts})
}

func (t *trial) healthCheck(name string, request *abi.CheckRequest) question {
	return question{name, func(ctx context.Context) ([]byte, string, error) {
		request.Data = t.data.Clone()
		found, err := t.plugin.Check(ctx, request)
		if err != nil || found.Fault != nil {
			return nil, "", cmp.Or(err, found.Fault)
		}
		words := "fit"
		if found.Standing == plugin.StandingUnfit {
			words = "unfit: " + found.Reason
		}
		return []byte(words), words, nil
	}}
}

// submissions are what an admission rule is asked about.
func (t *trial) submissions() []question {
	plain := abi.Submission{
		JobName: "sim", Partition: "default", Nodes: 1, Tasks: 1, CPUsPerTask: 1, MemoryMiB: 1000, TimeSeconds: 3600,
		WorkDir: "/home/ada", Output: "slurm-%j.out", Script: "#!/bin/sh\nhostname\n",
	}
	bare := abi.Submission{Partition: "default", Nodes: 1, Tasks: 1, CPUsPerTask: 1, Argv: []string{"hostname"}}
	huge := plain
	huge.Nodes, huge.Tasks, huge.CPUsPerTask, huge.MemoryMiB, huge.MemPerCPU = 1<<16, 1<<20, 1<<16, 0, 1<<40
	huge.TimeSeconds, huge.Array, huge.ArrayElements, huge.Nice = 1<<40, "0-99999%10", 100_000, 1<<31
	return []question{
		t.submission("a plain job", plain),
		t.submission("a job that asks for nothing", bare),
		t.submission("a job that asks for everything", huge),
	}
}

func (t *trial) submission(name string, job abi.Submission) question {
	request := &abi.AdmissionRequest{
		Now: synthetic.Now, User: "ada", UID: 1000, GID: 1000, Job: job,
		Partitions: []abi.Partition{{Name: "default", Nodes: uint32(t.config.Nodes), InService: uint32(t.config.Nodes), CPUs: 64, Memory: 256_000}},
	}
	return t.admission(name, request)
}

// complete removes the inputs that the rule does not declare, and adds the job's partition if none is listed.
func (t *trial) complete(r abi.AdmissionRequest) *abi.AdmissionRequest {
	if !slices.Contains(t.report.Manifest.Inputs, abi.InputEnvironment) {
		r.Job.Environment = nil
	}
	if !slices.Contains(t.report.Manifest.Inputs, abi.InputGroups) {
		r.Groups = nil
	}
	if nodes := uint32(t.config.Nodes); r.Partitions == nil {
		r.Partitions = []abi.Partition{{Name: r.Job.Partition, Default: true, Nodes: nodes, InService: nodes, CPUs: 64, Memory: 256_000}}
	}
	return &r
}

func (t *trial) admission(name string, request *abi.AdmissionRequest) question {
	return question{name, func(ctx context.Context) ([]byte, string, error) {
		request.Data = t.data.Clone()
		ruling, err := t.plugin.Admit(ctx, request)
		if err != nil || ruling.Fault != nil {
			return nil, "", cmp.Or(err, ruling.Fault)
		}
		words := "accepted"
		switch {
		case !ruling.Admitted:
			words = "refused: " + ruling.Message
		case ruling.Set != nil:
			set, err := json.Marshal(ruling.Set)
			if err != nil {
				return nil, "", err
			}
			words = "amended: " + string(set)
		}
		if ruling.Admitted && ruling.Message != "" {
			words += " (" + ruling.Message + ")"
		}
		return []byte(words), words, nil
	}}
}
