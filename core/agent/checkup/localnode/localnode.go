// Package localnode connects a health check command to the agent that runs it.
package localnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Dir is the directory through which scontrol and sinfo read and drain their own node during one run of a
// command. Slurm's health check programs drain the node themselves, but a node has no credentials for that, so the
// request becomes part of the command's result.
type Dir string

const (
	// Variable is the environment variable that names the directory.
	Variable  = "ROWEL_CHECK_DIR"
	nodeFile  = "node.json"
	drainFile = "drain" // the reason; the only entry that the command's user can write
)

// Current returns the Dir of the command that started this process, or "".
func Current() Dir { return Dir(os.Getenv(Variable)) }

// New creates a directory for node that owner, if not nil, can use. It tries two file systems, because a
// full one is a common thing to check for.
func New(node *core.Node, owner *syscall.Credential) (_ Dir, err error) {
	for _, parent := range []string{"/dev/shm", os.TempDir()} {
		var dir string
		if dir, err = os.MkdirTemp(parent, "rowel-check-"); err != nil {
			continue
		}
		local := Dir(dir)
		if err = local.populate(node, owner); err == nil {
			return local, nil
		}
		local.Remove()
	}
	return "", fmt.Errorf("create a temporary directory: %w", err)
}

func (l Dir) populate(node *core.Node, owner *syscall.Credential) error {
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

// LinkCommands adds the commands of another directory. NHC has only this one in its PATH, and also calls squeue.
func (l Dir) LinkCommands(dir string) {
	entries, _ := os.ReadDir(dir) // an agent that is part of another program has none
	for _, entry := range entries {
		_ = os.Symlink(filepath.Join(dir, entry.Name()), l.path(entry.Name())) // scontrol and sinfo exist
	}
}

// Node returns the node, which is drained only if this run has called Drain.
func (l Dir) Node() (*core.Node, error) {
	var node core.Node
	text, err := os.ReadFile(l.path(nodeFile))
	if err == nil {
		err = json.Unmarshal(text, &node)
	}
	if err != nil {
		return nil, fmt.Errorf("read the health check's node from $%s: %w", Variable, err)
	}
	node.DrainReason = l.DrainReason()
	node.Drain = node.DrainReason != ""
	return &node, nil
}

// Drain asks for the node to be drained. An empty reason withdraws the request.
func (l Dir) Drain(reason string) error {
	return os.WriteFile(l.path(drainFile), []byte(reason), 0o600)
}

// DrainReason returns the reason given to Drain, or "".
func (l Dir) DrainReason() string {
	file, err := os.Open(l.path(drainFile))
	if err != nil {
		return "" // the command has cleaned the temporary directory
	}
	defer file.Close()
	reason, _ := io.ReadAll(io.LimitReader(file, abi.MaxSentence)) // a partial reason is still a request
	return strings.ToValidUTF8(string(reason), "\uFFFD")
}

func (l Dir) path(name string) string { return filepath.Join(string(l), name) }

// Remove deletes the directory.
func (l Dir) Remove() { _ = os.RemoveAll(string(l)) }
