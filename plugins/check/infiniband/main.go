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
		Name: "infiniband", Version: "0.2.3", ConfigSchema: schema,
		Description: "Drains nodes whose InfiniBand ports are down, slow or counting errors.",
	},
	Grants:    []string{abi.GrantReadPrefix + classDir},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings = v
	return nil
}

const classDir = "/sys/class/infiniband"

func judge(*abi.CheckRequest) string {
	root := settings.Get("path").Text(classDir)
	ports := settings.Get("ports").Texts()
	if len(ports) == 0 {
		var err error
		if ports, err = findPorts(root); err != nil {
			return "cannot list the ports: " + err.Error()
		}
	}
	var problems []string
	for _, port := range ports {
		if err := checkPort(portDir(root, port)); err != nil {
			problems = append(problems, port+": "+err.Error())
		}
	}
	healthy, expected := len(ports)-len(problems), int(settings.Get("min_ports").Int(int64(max(len(ports), 1))))
	if healthy >= expected {
		return ""
	}
	summary := strconv.Itoa(healthy) + " healthy InfiniBand ports, expected " + strconv.Itoa(expected)
	return strings.Join(append(problems, summary), "; ")
}

// findPorts returns every port as DEVICE:NUMBER, except Ethernet ports, which are often not cabled.
func findPorts(root string) (ports []string, _ error) {
	devices, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}
	for _, device := range devices {
		numbers, err := os.ReadDir(path.Join(root, device.Name(), "ports"))
		if err != nil {
			return nil, err
		}
		for _, number := range numbers {
			port := device.Name() + ":" + number.Name()
			if layer, _ := read(portDir(root, port), "link_layer"); layer != "Ethernet" {
				ports = append(ports, port)
			}
		}
	}
	return ports, nil
}

func portDir(root, port string) string {
	return path.Join(root, strings.Replace(port, ":", "/ports/", 1))
}

func checkPort(dir string) error {
	for _, want := range [][2]string{{"state", "4: ACTIVE"}, {"phys_state", "5: LinkUp"}} {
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
	first, _, _ := strings.Cut(text, " ")
	if n, err := strconv.ParseFloat(first, 64); err != nil || !healthy(n) {
		return errors.New(name + " is " + strconv.Quote(text))
	}
	return nil
}

func read(dir, name string) (string, error) {
	text, err := os.ReadFile(path.Join(dir, name))
	return strings.TrimSpace(string(text)), err
}
