package facts

import (
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/sdk/abi"
)

func TestMeasureKnowsThisMachine(t *testing.T) {
	facts := New().Measure(t.Context())
	if facts.MemoryMiB == nil || *facts.MemoryMiB == 0 || facts.AvailableMiB == nil || facts.SwapMiB == nil || facts.Kernel == "" || facts.UptimeSeconds == 0 {
		t.Errorf("measured %+v", facts)
	}
	if !slices.ContainsFunc(facts.Filesystems, func(f abi.Filesystem) bool { return f.Path == "/" && f.SizeMiB > 0 }) {
		t.Errorf("no root among %+v", facts.Filesystems)
	}
}

func TestOnlyFileSystemsThatKeepDataAreMeasured(t *testing.T) {
	mount := func(device, path, source, kind string) *procfs.MountInfo {
		return &procfs.MountInfo{MajorMinorVer: device, MountPoint: path, Source: source, FSType: kind}
	}
	got := stored([]*procfs.MountInfo{
		mount("0:1", "/", "overlay", "overlay"),
		mount("0:2", "/proc", "proc", "proc"),
		mount("0:3", "/dev/shm", "tmpfs", "tmpfs"),
		mount("8:1", "/var/lib/bound", "/dev/sda1", "ext4"), // the same as /scratch
		mount("8:1", "/scratch", "/dev/sda1", "ext4"),
		mount("0:4", "/home", "server:/home", "nfs4"),
		mount("0:5", "/work", "10.0.0.1@tcp:/work", "lustre"),
		mount("0:6", "/net", "/etc/auto.net", "autofs"),
		mount("0:7", "/tank", "tank", "zfs"),
	})
	if diff := cmp.Diff([]string{"/", "/home", "/scratch", "/tank", "/work"}, got); diff != "" {
		t.Error(diff)
	}
}

// A file server that is gone holds up whoever asks it: once, not once a minute.
func TestFileSystemThatDoesNotAnswerIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := make(chan struct{})
		var times atomic.Int32
		m := mounts{patience: time.Second, stat: func(path string, to *unix.Statfs_t) error {
			switch path {
			case "/home":
				times.Add(1)
				<-back
			case "/stale":
				return unix.ESTALE
			case "/hidden":
				return unix.EACCES
			}
			*to = unix.Statfs_t{Bsize: 1 << 20, Blocks: 10, Bavail: 4, Flags: unix.ST_RDONLY}
			return nil
		}}
		root := abi.Filesystem{Path: "/", SizeMiB: 10, FreeMiB: 4, ReadOnly: true}
		want := []abi.Filesystem{root, {Path: "/home", Silent: true}, {Path: "/stale", Silent: true}}
		for range 2 {
			if diff := cmp.Diff(want, m.measureAll([]string{"/", "/hidden", "/home", "/stale"})); diff != "" {
				t.Error(diff)
			}
		}
		if n := times.Load(); n != 1 {
			t.Errorf("the silent one was asked %d times", n)
		}
		close(back)
	})
}

func TestPCIDevicesAreAsSysfsShowsThem(t *testing.T) {
	sysfs := t.TempDir()
	place := filepath.Join(sysfs, "bus/pci/devices/0000:3b:00.0")
	if err := os.MkdirAll(place, 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{"class": "0x030200\n", "vendor": "0x10de\n", "device": "0x20b0\n"} {
		if err := os.WriteFile(filepath.Join(place, file), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../../../bus/pci/drivers/nvidia", filepath.Join(place, "driver")); err != nil {
		t.Fatal(err)
	}
	want := []abi.PCIDevice{{Address: "0000:3b:00.0", Class: "030200", Vendor: "10de", Device: "20b0", Driver: "nvidia"}}
	if diff := cmp.Diff(want, pciDevices(sysfs)); diff != "" {
		t.Error(diff)
	}
}
