package main

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

const mlx5 = "mlx5_core 0000:4b:00.0: "

// faults has messages by the fault that they report.
var faults = map[string][]string{
	"uncorrected machine check": {
		"mce: Uncorrected hardware memory error in user-access at 1f00000",
		"mce: [Hardware Error]: CPU 3: Machine Check Exception: 7 Bank 1: bd80000000100134",
		"[Hardware Error]: Uncorrected, software restartable error.",
	},
	"uncorrected memory error": {
		"EDAC MC2: 1 UE memory read error on DIMM_A1 (channel:0 slot:0)",
		"Memory failure: 0x1f00: recovery action for dirty LRU page: Recovered",
	},
	"fatal PCIe error": {
		"pcieport 0000:40:01.1: PCIe Bus Error: severity=Uncorrected (Fatal), type=Data Link Layer, (Receiver ID)",
		"nvme 0000:41:00.0: PCIe Bus Error: severity=Uncorrectable (Fatal), type=Inaccessible",
	},
	"network adapter failure": {
		mlx5 + "poll_health:1:(pid 0): device's health compromised - reached miss count",
		mlx5 + "poll_health:1:(pid 0): Fatal error 1 detected",
		mlx5 + "print_health_info:1:(pid 0): synd 0x8: unrecoverable hardware error",
		mlx5 + "mlx5_health_try_recover:1:(pid 9): health recovery failed",
		mlx5 + "mlx5_health_try_recover:1:(pid 9): health recovery flow aborted, PCI reads still not working",
		mlx5 + "wait_func:1:(pid 9): CREATE_QP(0x500) timeout. Will cause a leak of a command resource",
	},
	"file system failure": {
		"EXT4-fs (sda2): Remounting filesystem read-only",
		"EXT4-fs (dm-1): I/O error while writing superblock",
		"XFS (dm-0): Log I/O Error Detected.  Shutting down filesystem",
		"XFS (md0): Filesystem has been shut down due to log error (0x2).",
		"BTRFS info (device sdb): forced readonly",
	},
	"disk failure": {
		"nvme nvme1: Disabling device after reset failure: -19",
		"nvme nvme1: Removing after probe failure status: -19",
		"I/O error, dev nvme1n1, sector 8 op 0x0:(READ)",
		"blk_update_request: critical medium error, dev sda, sector 8",
		"md/raid0:md1: Disk failure on nvme2n1 detected, failing array.",
		"md/raid:md1: Cannot continue operation (2/4 failed).",
	},
	"AWS Neuron hardware error": {
		"neuron: nd0 NEURON_HW_ERR=HBM_UNCORRECTABLE_ERROR x",
		"neuron: nd0 NEURON_HW_ERR=DMA_ERROR x",
	},
}

// healthy has the messages of nodes that can run jobs.
const healthy = `EDAC MC: Ver: 3.0.0
EDAC MC0: Giving out device to module skx_edac controller
EDAC MC0: 1 CE memory read error on DIMM_A1
mce: [Hardware Error]: Machine check events logged
mce: [Hardware Error]: CPU 0: Machine Check: 0 Bank 5: 9c00004001010092
[Hardware Error]: Corrected error, no action required.
BERT: Error records from previous boot:
[Hardware Error]: event severity: fatal
pcieport 0000:40:01.1: PCIe Bus Error: severity=Corrected, type=Physical Layer, (Receiver ID)
pcieport 0000:40:01.1: PCIe Bus Error: severity=Uncorrected (Non-Fatal), type=Transaction Layer
mlx5_core 0000:4b:00.0: Detected insufficient power on the PCIe slot (27W).
mlx5_core 0000:4b:00.0: ACCESS_REG(0x805) op_mod(0x1) failed, status bad operation(0x2)
mlx5_core 0000:4b:00.2: poll_health:1:(pid 0): Fatal error 3 detected
mlx5_core 0000:4c:00.0: poll_health:1:(pid 0): Fatal error 5 detected
mlx5_core 0000:4c:00.0: mlx5_health_try_recover:1:(pid 9): health recovery succeeded
mlx5_core 0000:4d:00.0: poll_health:1:(pid 0): Fatal error 1 detected
mlx5_core 0000:4d:00.0: firmware version: 28.1.1
EXT4-fs (sda2): re-mounted. Opts: errors=remount-ro
EXT4-fs (loop3): Remounting filesystem read-only
BTRFS info (device loop3): forced readonly
XFS (loop4): Log I/O Error Detected.  Shutting down filesystem
XFS (sdc): User initiated shutdown received. Shutting down filesystem
I/O error, dev sr0, sector 0
I/O error, dev nvme3c3n1, sector 8
critical medium error, dev sr0, sector 0
nvme nvme1: I/O 12 QID 3 timeout, aborting
md/raid1:md0: Disk failure on sdb1, disabling device.
Out of memory: Killed process 77 (python)
INFO: task python:77 blocked for more than 120 seconds.
nfs: server home not responding, still trying
a.out[77]: segfault at 0 ip 1 sp 2 error 4 in EDAC MC0: 1 UE .so[1000+1000]
`

func reason(t *testing.T, config, log string) string {
	node := abi.CheckRequest{Commands: []abi.CommandResult{{Name: "dmesg", Stdout: log}}}
	return sdktest.Judge(t, check, config, node).Reason
}

func TestHarmlessMessagesPass(t *testing.T) {
	if got := reason(t, "{}", healthy); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestFatalMessagesAreQuoted(t *testing.T) {
	for fault, messages := range faults {
		for _, message := range messages {
			line := "[ 9.1] " + message
			if got, want := reason(t, "{}", healthy+line+"\n"+line), fault+": "+line; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}

func TestConfiguredMessages(t *testing.T) {
	const config = `{"messages":["LustreError*evicted"],"ignore_messages":["(sdb1)"]}`
	const log = "EXT4-fs (sdb1): Remounting filesystem read-only\nLustreError: client was evicted\n"
	if got := reason(t, config, log); got != "configured message: LustreError: client was evicted" {
		t.Errorf("got %q", got)
	}
}

func TestUnreadableLogIsNotHealthy(t *testing.T) {
	node := abi.CheckRequest{Commands: []abi.CommandResult{{Name: "dmesg", ExitCode: 1, Stderr: "not permitted"}}}
	if got := sdktest.Judge(t, check, "{}", node); got.Reason != "dmesg: exit code 1: not permitted" || !got.Closed {
		t.Errorf("got %+v", got)
	}
}

func TestNoProgramsNameImitatesAFault(t *testing.T) {
	const maxName = 15
	for _, messages := range faults {
		for _, message := range messages {
			for _, format := range []string{
				"[ 9.1] %.15s[77]: segfault at 0 ip 1 sp 2 error 4 in %[1]s[1000+1000] likely on CPU 1 (core 1, socket 0)",
				"[ 9.1] %.15s invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=0",
				"[ 9.1] %.15s: page allocation failure: order:4, mode:0x40cc0(GFP_KERNEL)",
				"[ 9.1] Out of memory: Killed process 77 (%.15s) total-vm:1kB",
				"[ 9.1] process '/tmp/%s' started with executable stack",
				"[ 9.1] process '/tmp/\n       %s\n       ' started with executable stack",
			} {
				if got := reason(t, "{}", fmt.Sprintf(format, message)); got != "" {
					t.Errorf("got %q", got)
				}
			}
		}
	}
	if got := reason(t, "{}", "EDAC MC0: 1 UE "[:maxName]+" invoked oom-killer"); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestFindingOutlastsAWrappedLog(t *testing.T) {
	const finding = "[ 9.1] EDAC MC2: 1 UE memory read error on DIMM_A1 (channel:0 slot:0)\n"
	noise := func(from, lines int) (log string) {
		for i := range lines {
			log += fmt.Sprintf("[ %d.0] nfs: server home not responding, still trying\n", from+i)
		}
		return log
	}
	for name, test := range map[string]struct {
		log, boot, config string
		remains           bool
	}{
		"wrapped in part":            {log: noise(150, 200), remains: true},
		"wrapped at once":            {log: noise(900, 200), remains: true},
		"shortened, with its end":    {log: noise(199, 3), remains: true},
		"cleared":                    {log: ""},
		"cleared, and written to":    {log: noise(900, 20)},
		"booted":                     {log: noise(150, 200), boot: "next"},
		"ignored after the wrapping": {log: noise(150, 200), config: `{"ignore_messages":["DIMM_A1"]}`},
	} {
		node := abi.CheckRequest{Data: abi.NewData(abi.State{}), Commands: []abi.CommandResult{{Name: "dmesg", Stdout: finding + noise(10, 190)}}}
		if answer := sdktest.Judge(t, check, "{}", node); answer.Reason == "" || answer.Closed {
			t.Fatalf("got %+v", answer)
		}
		node.Commands[0].Stdout, node.Facts.BootID = test.log, test.boot
		for range 2 {
			if got := sdktest.Judge(t, check, cmp.Or(test.config, "{}"), node).Reason; (got != "") != test.remains {
				t.Errorf("%s: got %q", name, got)
			}
		}
	}
}

func FuzzLog(f *testing.F) {
	f.Add(healthy)
	for _, messages := range faults {
		f.Add(strings.Join(messages, "\n"))
	}
	f.Fuzz(func(t *testing.T, log string) {
		if got := reason(t, `{"ignore_messages":["*"]}`, log); got != "" {
			t.Errorf("got %q from ignored lines", got)
		}
		if got := reason(t, "{}", log); len(got) > abi.MaxSentence {
			t.Errorf("the reason has %d bytes", len(got))
		}
	})
}
