package cgroup

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/userns"
	"golang.org/x/sys/unix"
)

// device is the number of a character device.
type device struct{ major, minor int32 }

// rule returns all access to the device in the notation of version 1.
func (d device) rule() string { return fmt.Sprintf("c %d:%d rwm", d.major, d.minor) }

// parseDevices parses a list such as "195:0,195:1".
func parseDevices(list string) (devices []device, err error) {
	for number := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		before, after, _ := strings.Cut(number, ":")
		major, badMajor := strconv.ParseUint(before, 10, 12)
		minor, badMinor := strconv.ParseUint(after, 10, 20)
		if badMajor != nil || badMinor != nil {
			return nil, fmt.Errorf("invalid device number %.40q: expected MAJOR:MINOR", number)
		}
		devices = append(devices, device{int32(major), int32(minor)})
	}
	return devices, nil
}

// denyUnified blocks the listed devices.
func denyUnified(dir, list string) error {
	denied, err := parseDevices(list)
	if err != nil || len(denied) == 0 {
		return err
	}
	return attachFilter(dir, deviceFilter(denied))
}

// useDevices adds the devices controller to those in which groups are made. Nodes that do not isolate GPUs never
// need it, and may not be permitted to use it.
func (l *legacy) useDevices() error {
	switch {
	case slices.Contains(l.controllers, "devices"):
		return nil
	case l.own["devices"] == "":
		return errors.New("the devices cgroup controller is not mounted")
	case userns.RunningInUserNS():
		return errors.New("the devices cgroup controller cannot be used in a user namespace")
	}
	if err := unix.Access(l.own["devices"], unix.W_OK); err != nil {
		return fmt.Errorf("devices cgroup: %w", err)
	}
	l.controllers = append(l.controllers, "devices")
	return nil
}

// denyLegacy blocks the listed devices.
func denyLegacy(dir, list string) error {
	denied, err := parseDevices(list)
	if err != nil {
		return err
	}
	var settings []setting
	for _, d := range denied {
		settings = append(settings, setting{dir, "devices.deny", d.rule()})
	}
	return apply(settings...)
}
