package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Tree is a synthetic root directory with the files of /sys and /proc that describe hardware.
type Tree struct {
	t    testing.TB
	Root string
}

// NewTree describes a machine with one NUMA node per socket. CPUs are numbered as on x86 servers: the first threads
// of all cores, then the second threads.
func NewTree(t testing.TB, sockets, coresPerSocket, threadsPerCore int) *Tree {
	tree, cores := &Tree{t, t.TempDir()}, sockets*coresPerSocket
	tree.Write("sys/devices/system/cpu/online", fmt.Sprintf("0-%d", cores*threadsPerCore-1))
	for socket := range sockets {
		var all []string
		for core := socket * coresPerSocket; core < (socket+1)*coresPerSocket; core++ {
			var siblings []string
			for thread := range threadsPerCore {
				siblings = append(siblings, strconv.Itoa(core+thread*cores))
			}
			for _, cpu := range siblings {
				dir := "sys/devices/system/cpu/cpu" + cpu + "/topology/"
				tree.Write(dir+"physical_package_id", strconv.Itoa(socket))
				tree.Write(dir+"thread_siblings_list", strings.Join(siblings, ","))
			}
			all = append(all, siblings...)
		}
		tree.Write(fmt.Sprintf("sys/devices/system/node/node%d/cpulist", socket), strings.Join(all, ","))
	}
	return tree
}

// Write creates or replaces a file, and ends it with a newline.
func (tree *Tree) Write(path, text string) {
	tree.t.Helper()
	path = filepath.Join(tree.Root, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		tree.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text+"\n"), 0o644); err != nil {
		tree.t.Fatal(err)
	}
}

// PCI adds a PCI device and returns its directory within the tree.
func (tree *Tree) PCI(address, driver string, numaNode int) string {
	tree.t.Helper()
	dir := "sys/bus/pci/devices/" + address
	tree.Write(dir+"/numa_node", strconv.Itoa(numaNode))
	if err := os.Symlink("../../../bus/pci/drivers/"+driver, filepath.Join(tree.Root, dir, "driver")); err != nil {
		tree.t.Fatal(err)
	}
	return dir
}

// NVIDIA adds an A100 with this device minor number, which also sets its place on the bus and its UUID, GPU-MINOR.
func (tree *Tree) NVIDIA(minor, numaNode int) {
	address := fmt.Sprintf("0000:%02x:00.0", 0x10+minor)
	tree.PCI(address, "nvidia", numaNode)
	tree.Write("proc/driver/nvidia/gpus/"+address+"/information", fmt.Sprintf(
		"Model: \t\t NVIDIA A100\nIRQ:   \t\t 90\nGPU UUID: \t GPU-%d\nBus Location: \t %s\nDevice Minor: \t %[1]d",
		minor, address))
}

// KFD adds a GPU to the topology of AMD's compute driver. location is its PCI bus times 256, plus its partition.
func (tree *Tree) KFD(node, location, renderMinor int, moreProperties string) {
	tree.Write(fmt.Sprintf("sys/class/kfd/kfd/topology/nodes/%d/properties", node), fmt.Sprintf(
		"cpu_cores_count 0\nsimd_count 152\nlocation_id %d\ndomain 0\ndrm_render_minor %d\n%s", location, renderMinor, moreProperties))
}

// Unbound adds the card that NVIDIA(minor, ...) describes, as it is before a driver is loaded.
func (tree *Tree) Unbound(minor int) {
	dir := fmt.Sprintf("sys/bus/pci/devices/0000:%02x:00.0", 0x10+minor)
	tree.Write(dir+"/vendor", "0x10de")
	tree.Write(dir+"/class", "0x030200")
}
