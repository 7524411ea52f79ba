// InfiniBand is a health check that reads the state, rate and error counters of RDMA ports from sysfs.
package main

import (
	_ "embed"
	"errors"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings is the plugin's configuration.
var settings json.Value

var check = sdk.Check{
	Info: sdk.Info{
		Name: "infiniband", Version: "0.2.4", ConfigSchema: schema,
		Description: "Drains nodes whose InfiniBand ports are missing, down, slow, flapping or counting errors.",
	},
	Inputs:    []string{abi.InputState},
	Grants:    []string{abi.GrantReadPrefix + classDir},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings = v
	return nil
}

const (
	classDir = "/sys/class/infiniband"
	active   = "4: ACTIVE" // a port's state
)

func judge(node *abi.CheckRequest) string {
	root := settings.Get("path").Text(classDir)
	past := openHistory(node)
	ports := settings.Get("ports").Texts()
	all := len(ports)
	if all == 0 {
		physical, virtual, err := findPorts(root)
		if err != nil {
			return "cannot list the ports: " + err.Error()
		}
		ports = append(physical, virtual...)
		all = len(ports)
		if past != nil {
			all = past.mostPorts(len(physical)) + len(virtual)
		}
	}
	var problems []string
	for _, port := range ports {
		err := checkPort(portDir(root, port))
		if err == nil && past != nil {
			err = past.checkLink(port, portDir(root, port))
		}
		if err != nil {
			problems = append(problems, port+": "+err.Error())
		}
	}
	healthy, expected := len(ports)-len(problems), int(settings.Get("min_ports").Int(int64(max(all, 1))))
	if healthy >= expected {
		return ""
	}
	summary := strconv.Itoa(healthy) + " healthy InfiniBand ports, expected " + strconv.Itoa(expected)
	return strings.Join(append(problems, summary), "; ")
}

// findPorts returns the ports as DEVICE:NUMBER. It leaves out Ethernet ports, which are often not cabled, and the
// SR-IOV virtual functions that are not active, as they are until one is assigned.
func findPorts(root string) (physical, virtual []string, _ error) {
	devices, err := os.ReadDir(root)
	if err != nil {
		return nil, nil, err
	}
	for _, device := range devices {
		numbers, err := os.ReadDir(path.Join(root, device.Name(), "ports"))
		if err != nil {
			return nil, nil, err
		}
		parent, _ := read(path.Join(root, device.Name()), "device/physfn/vendor")
		for _, number := range numbers {
			port := device.Name() + ":" + number.Name()
			layer, _ := read(portDir(root, port), "link_layer")
			state, _ := read(portDir(root, port), "state")
			switch {
			case layer == "Ethernet":
			case parent == "":
				physical = append(physical, port)
			case state == active:
				virtual = append(virtual, port)
			}
		}
	}
	return physical, virtual, nil
}

func portDir(root, port string) string {
	return path.Join(root, strings.Replace(port, ":", "/ports/", 1))
}

func checkPort(dir string) error {
	for _, want := range [][2]string{{"state", active}, {"phys_state", "5: LinkUp"}} {
		got, err := read(dir, want[0])
		if err != nil {
			return err
		}
		if got != want[1] {
			return errors.New(want[0] + " is " + strconv.Quote(got))
		}
	}
	if least := settings.Get("min_rate_gbps").Float(0); least > 0 {
		if err := checkNumber(dir, "rate", func(n float64) bool { return n >= least }); err != nil {
			return err
		}
	}
	limits := settings.Get("max_counters")
	for _, name := range limits.Keys() {
		if err := checkNumber(dir, "counters/"+name, func(n float64) bool { return n <= limits.Get(name).Float(0) }); err != nil {
			return err
		}
	}
	return nil
}

// checkNumber tests the number at the start of a file, such as "200 Gb/sec (4X HDR)".
func checkNumber(dir, name string, healthy func(float64) bool) error {
	text, err := read(dir, name)
	if err != nil {
		return err
	}
	if n, valid := parseNumber(text); !valid || !healthy(n) {
		return errors.New(name + " is " + strconv.Quote(text))
	}
	return nil
}

func readNumber(dir, name string) (n float64, valid bool) {
	text, _ := read(dir, name) // not every driver has every file
	return parseNumber(text)
}

func parseNumber(text string) (n float64, valid bool) {
	first, _, _ := strings.Cut(text, " ")
	n, err := strconv.ParseFloat(first, 64)
	return n, err == nil
}

func read(dir, name string) (string, error) {
	text, err := os.ReadFile(path.Join(dir, name))
	return strings.TrimSpace(string(text)), err
}
