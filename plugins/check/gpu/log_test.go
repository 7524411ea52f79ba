package main

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

const (
	amdgpu = "[ 81.5] amdgpu 0000:2f:00.0: amdgpu: "
	xid    = "[ 81.5] NVRM: Xid (PCI:0000:2f:00): "
)

var logSamples = []struct{ config, log, want string }{
	{"", xid + "13, a\n" + xid + "31, b\n" + xid + "43, c\n" + xid + "45, d\n" + xid + "63, e\n" + xid + "94, f", ""},
	{"", xid + "109, pid=7, name=python, Ch 00000008, errorString CTX SWITCH TIMEOUT", ""},
	{"", "[ 1.0] process '/NVRM: Xid (PCI:0:1): 79, ' started with executable stack", ""},
	{"", amdgpu + "[gfxhub0] page fault (src_id:0) for process GPU reset( pid 7 thread ) failed pid 7", ""},
	{"", xid + "46, x", "GPU 0000:2f:00: Xid 46"},
	{"", xid + "54, x", "GPU 0000:2f:00: Xid 54"},
	{"", xid + "151, x", "GPU 0000:2f:00: Xid 151"},
	{"", xid + "154, changed from 0x0 (None) to 0x3 (Drain P2P)\n" + xid + "154, changed from 0x3 (Drain P2P) to 0x0 (None)", ""},
	{"", "a.out[7]: segfault at 0 ip 1 sp 2 error 4 in NVRM: Xid (PCI:0:1): 79, .so[1000+1000]", ""},
	{`{"ignore_messages":["2f:00): 48"]}`, xid + "48, x\n" + xid + "79, x", "GPU 0000:2f:00: Xid 79"},

	{"", amdgpu + "RAS: ras initialized successfully\n" + amdgpu + "[gfxhub0] no-retry page fault", ""},
	{"", amdgpu + "socket: 2, die: 0, 7 correctable hardware errors detected in total in umc block", ""},
	{"", amdgpu + "socket: 2, die: 0, 0 uncorrectable hardware errors detected in total in umc block", ""},
	{"", amdgpu + "socket: 2, die: 0, 0 new uncorrectable hardware errors detected in umc block", ""},
	{"", amdgpu + "GPU reset begin!\n" + amdgpu + "GPU reset(1) succeeded!", ""},
	{"", amdgpu + "GPU reset(1) failed\n" + amdgpu + "GPU reset(2) succeeded!", ""},
	{"", amdgpu + "RAS records:95 exceeds 90% of threshold:100", ""},
	{"", amdgpu + "10 uncorrectable hardware errors detected in gfx block", "GPU 0000:2f:00.0: uncorrectable hardware error"},
	{"", amdgpu + "{3}uncorrectable hardware error(ERREVENT_ATHUB_INTERRUPT) detected!", "GPU 0000:2f:00.0: uncorrectable hardware error"},
	{"", amdgpu + "poison is consumed by client 9, kick off gpu reset flow", "GPU 0000:2f:00.0: uncorrectable hardware error"},
	{"", amdgpu + "GPU reset(4) failed\n" + amdgpu + "GPU Recovery Failed: -62", "GPU 0000:2f:00.0: reset failed"},
	{"", amdgpu + "GPU reset end with ret = -19", "GPU 0000:2f:00.0: reset failed"},
	{"", amdgpu + "device lost from bus!", "GPU 0000:2f:00.0: fallen off the bus"},
	{"", amdgpu + "Saved bad pages 130 reaches threshold value 128", "GPU 0000:2f:00.0: too many bad memory pages"},
	{"", amdgpu + "RAS records:130 exceed threshold:128", "GPU 0000:2f:00.0: too many bad memory pages"},
	{`{"ignore_messages":["lost from bus"]}`, amdgpu + "device lost from bus!", ""},
}

func TestKernelLog(t *testing.T) {
	for _, test := range logSamples {
		if got := reason(t, test.config, abi.CommandResult{Name: "dmesg", Stdout: test.log}); got != test.want {
			t.Errorf("%s %s\ngot %q, want %q", test.config, test.log, got, test.want)
		}
	}
}

func TestXidOutlastsAWrappedLog(t *testing.T) {
	noise := strings.Repeat("[ 90.1] nfs: server home not responding\n", 200)
	node := abi.CheckRequest{Data: abi.NewData(abi.State{})}
	for _, step := range []struct{ log, want string }{
		{log: xid + "48, x\n" + noise, want: "GPU 0000:2f:00: Xid 48"},
		{log: noise, want: "GPU 0000:2f:00: Xid 48"},
		{log: ""},
		{log: noise},
	} {
		node.Commands = []abi.CommandResult{{Name: builtInLog, Stdout: step.log}}
		if got := sdktest.Judge(t, check, "{}", node).Reason; got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
}

func FuzzKernelLog(f *testing.F) {
	for _, sample := range logSamples {
		f.Add(sample.log)
	}
	f.Add(kernel)
	f.Fuzz(func(t *testing.T, log string) {
		fromDriver := strings.Contains(log, "NVRM: ") || strings.Contains(log, "SXid") || strings.Contains(log, "amdgpu")
		if got := reason(t, "", abi.CommandResult{Name: "dmesg", Stdout: log}); got != "" && !fromDriver {
			t.Errorf("got %q without a message of a GPU's driver", got)
		}
	})
}
