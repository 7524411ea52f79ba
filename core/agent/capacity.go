package agent

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

func measureMemory() (mib uint64, err error) {
	meminfo, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0, err
	}
	return memTotalMiB(meminfo)
}

// tmpMiB returns the size of the file system of /tmp.
func tmpMiB() (mib uint64, known bool) {
	var tmp unix.Statfs_t
	err := unix.Statfs("/tmp", &tmp)
	return tmp.Blocks * uint64(tmp.Bsize) >> 20, err == nil
}

func memTotalMiB(meminfo []byte) (uint64, error) {
	lines := bufio.NewScanner(bytes.NewReader(meminfo))
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 2 || fields[0] != "MemTotal:" {
			continue
		}
		kib, err := strconv.ParseUint(fields[1], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("MemTotal in /proc/meminfo: %w", err)
		}
		return kib / 1024, nil
	}
	return 0, fmt.Errorf("/proc/meminfo has no MemTotal")
}

// loadAverage returns the one-minute load, 0 if the system does not tell.
func loadAverage() float64 {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return 0
	}
	first, _, _ := strings.Cut(string(text), " ")
	load, err := strconv.ParseFloat(first, 64)
	if err != nil {
		return 0
	}
	return load
}

// freeMemoryMiB returns the memory that the operating system does not use, or 0 if that is unknown.
func freeMemoryMiB() uint64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return uint64(info.Freeram) * uint64(info.Unit) >> 20
}

// osName returns such as "linux 6.18.0 amd64".
func osName() string {
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return runtime.GOOS + " " + runtime.GOARCH
	}
	return runtime.GOOS + " " + unix.ByteSliceToString(name.Release[:]) + " " + runtime.GOARCH
}
