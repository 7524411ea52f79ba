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

func TestEveryMountThatCanHoldDataIsMeasured(t *testing.T) {
	var list []*procfs.MountInfo
	add := func(parent int, device, path, source, kind string) *procfs.MountInfo {
		info := &procfs.MountInfo{MountID: len(list) + 1, ParentID: parent, MajorMinorVer: device, MountPoint: path, Source: source, FSType: kind}
		list = append(list, info)
		return info
	}
	add(0, "0:1", "/", "overlay", "overlay")
	add(1, "0:2", "/proc", "proc", "proc")
	add(1, "0:3", "/dev/shm", "tmpfs", "tmpfs")
	add(1, "8:1", `/bound\040here`, "/dev/sda1", "ext4")
	add(1, "8:1", "/scratch", "/dev/sda1", "ext4")
	add(1, "0:4", "/beegfs", "beegfs_nodev", "beegfs")
	add(1, "0:5", "/gpfs", "fs1", "gpfs")
	add(add(1, "0:6", "/home", "/etc/auto.home", "autofs").MountID, "0:7", "/home/ann", "server:/ann", "nfs4")
	add(add(1, "0:8", "/work", "systemd-1", "autofs").MountID, "0:9", "/work", "server:/work", "nfs4")
	add(1, "0:10", "/mnt/bob", "bob@host:", "fuse.sshfs").SuperOptions = map[string]string{"user_id": "1000"}
	m := mounts{patience: time.Minute, stat: func(path string, to *unix.Statfs_t) error {
		if path != "/proc" {
			to.Blocks = 1
		}
		return nil
	}}
	pathsOf := func(measured []abi.Filesystem) (paths []string) {
		for _, f := range measured {
			paths = append(paths, f.Path)
		}
		return paths
	}
	data, others := m.measureAll(visible(list))
	if diff := cmp.Diff([]string{"/", "/beegfs", "/bound here", "/gpfs", "/scratch", "/work"}, pathsOf(data)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"/dev/shm", "/home/ann", "/mnt/bob"}, pathsOf(others)); diff != "" {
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
			case "/home", "/home2":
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
		want := []abi.Filesystem{root, {Path: "/home", Silent: true}, {Path: "/home2", Silent: true}, {Path: "/stale", Silent: true}}
		for range 2 {
			got, _ := m.measureAll([]mount{
				{path: "/", device: "a"},
				{path: "/hidden", device: "a"},
				{path: "/home", device: "b"},
				{path: "/home2", device: "b"},
				{path: "/stale", device: "c"},
			})
			if diff := cmp.Diff(want, got); diff != "" {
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
