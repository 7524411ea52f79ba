package cgroup

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/cgroups/v3/cgroup1"
	"github.com/containerd/cgroups/v3/cgroup2"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
)

// deviceRules turns a list such as "195:0,195:1" into rules for character devices.
func deviceRules(list string, allow bool) (rules []specs.LinuxDeviceCgroup, err error) {
	for device := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		before, after, _ := strings.Cut(device, ":")
		major, badMajor := strconv.ParseUint(before, 10, 12)
		minor, badMinor := strconv.ParseUint(after, 10, 20)
		if badMajor != nil || badMinor != nil {
			return nil, fmt.Errorf("invalid device number %.40q: expected MAJOR:MINOR", device)
		}
		numbers := [2]int64{int64(major), int64(minor)}
		rules = append(rules,
			specs.LinuxDeviceCgroup{Allow: allow, Type: "c", Major: &numbers[0], Minor: &numbers[1], Access: "rwm"})
	}
	return rules, nil
}

// denyUnified attaches an eBPF device filter to a cgroup. It is detached when the cgroup is removed.
func denyUnified(dir, list string) error {
	rules, err := deviceRules(list, false)
	if err != nil || len(rules) == 0 {
		return err
	}
	all := int64(-1)
	allow := specs.LinuxDeviceCgroup{Allow: true, Type: "a", Major: &all, Minor: &all, Access: "rwm"}
	program, license, err := cgroup2.DeviceFilter(slices.Insert(rules, 0, allow))
	if err != nil {
		return fmt.Errorf("device filter: %w", err)
	}
	fd, err := unix.Open(dir, unix.O_DIRECTORY|unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", dir, err)
	}
	defer unix.Close(fd)
	if _, err := cgroup2.LoadAttachCgroupDeviceFilter(program, license, fd); err != nil {
		return fmt.Errorf("device filter: %w", err)
	}
	return nil
}

// useDevices adds the devices controller to those in which groups are made. Nodes that do not isolate GPUs never
// need it, and may not be permitted to use it.
func (l *legacy) useDevices() error {
	isDevices := func(s cgroup1.Subsystem) bool { return s.Name() == cgroup1.Devices }
	if slices.ContainsFunc(l.subsystems, isDevices) {
		return nil
	}
	all, err := cgroup1.Default()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, isDevices)
	if i < 0 {
		return errors.New("the devices cgroup controller is not mounted")
	}
	own, err := l.own(cgroup1.Devices)
	if err == nil {
		err = unix.Access(all[i].(placed).Path(own), unix.W_OK)
	}
	if err != nil {
		return fmt.Errorf("devices cgroup: %w", err)
	}
	if err := l.close(); err != nil { // the spare group is not in it
		return err
	}
	l.subsystems = append(l.subsystems, all[i])
	return nil
}

// deny blocks the listed devices, and allows again those that were blocked for the group's last job.
func (g *legacyGroup) deny(list string) error {
	if list == g.denied {
		return nil
	}
	allowed, _ := deviceRules(g.denied, true)
	denied, err := deviceRules(list, false)
	if err != nil {
		return err
	}
	if err := g.Update(&specs.LinuxResources{Devices: append(allowed, denied...)}); err != nil {
		return err
	}
	g.denied = list
	return nil
}
