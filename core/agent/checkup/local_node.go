package checkup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// LocalNode is the directory through which scontrol and sinfo read and drain their own node during one run of a
// command. Slurm's health check programs drain the node themselves, but a node has no credentials for that, so the
// request becomes part of the command's result.
type LocalNode string

const (
	localNodeVariable = "ROWEL_CHECK_DIR"
	nodeFile          = "node.json"
	drainFile         = "drain" // the reason; the only entry that the command's user can write
)

// CurrentLocalNode returns the LocalNode of the command that started this process, or "".
func CurrentLocalNode() LocalNode { return LocalNode(os.Getenv(localNodeVariable)) }

// nodeOf describes the agent's node. The facts count jobs, not their CPUs: a busy node appears fully allocated.
func nodeOf(name string, facts *abi.Facts) *core.Node {
	node := &core.Node{Name: name, Labels: facts.Labels, Jobs: facts.Jobs, Capacity: core.Resources{CPUs: facts.CPUs}}
	if facts.MemoryMiB != nil {
		node.Capacity.MemoryMiB = *facts.MemoryMiB
	}
	if facts.Jobs > 0 {
		node.Allocated = node.Capacity
	}
	return node
}

// newLocalNode tries two file systems, because a full one is a common thing to check for.
func newLocalNode(node *core.Node, owner *syscall.Credential) (_ LocalNode, err error) {
	for _, parent := range []string{"/dev/shm", os.TempDir()} {
		var dir string
		if dir, err = os.MkdirTemp(parent, "rowel-check-"); err != nil {
			continue
		}
		local := LocalNode(dir)
		if err = local.populate(node, owner); err == nil {
			return local, nil
		}
		local.remove()
	}
	return "", fmt.Errorf("create a temporary directory: %w", err)
}

func (l LocalNode) populate(node *core.Node, owner *syscall.Credential) error {
	text, err := json.Marshal(node)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	err = errors.Join(
		os.WriteFile(l.path(nodeFile), text, 0o600), l.Drain(""), os.Chmod(string(l), 0o755),
		os.Symlink(self, l.path("scontrol")), os.Symlink(self, l.path("sinfo")),
	)
	if err != nil || owner == nil {
		return err
	}
	return errors.Join(os.Chmod(l.path(nodeFile), 0o644), os.Chown(l.path(drainFile), int(owner.Uid), int(owner.Gid)))
}

// Node returns the node, which is drained only if this run has called Drain.
func (l LocalNode) Node() (*core.Node, error) {
	var node core.Node
	text, err := os.ReadFile(l.path(nodeFile))
	if err == nil {
		err = json.Unmarshal(text, &node)
	}
	if err != nil {
		return nil, fmt.Errorf("read the health check's node from $%s: %w", localNodeVariable, err)
	}
	node.DrainReason = l.drainReason()
	node.Drain = node.DrainReason != ""
	return &node, nil
}

// Drain asks for the node to be drained. An empty reason withdraws the request.
func (l LocalNode) Drain(reason string) error {
	return os.WriteFile(l.path(drainFile), []byte(reason), 0o600)
}

func (l LocalNode) drainReason() string {
	file, err := os.Open(l.path(drainFile))
	if err != nil {
		return "" // the command has cleaned the temporary directory
	}
	defer file.Close()
	reason, _ := io.ReadAll(io.LimitReader(file, abi.MaxSentence)) // a partial reason is still a request
	return validText(reason)
}

func (l LocalNode) path(name string) string { return filepath.Join(string(l), name) }

func (l LocalNode) remove() { _ = os.RemoveAll(string(l)) }
