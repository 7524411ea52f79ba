package sharedconf

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/rowelhq/rowel/core/config"
)

// LocalFile is the config.hcl of a machine that adopts the shared settings. Its daemons keep the settings that they have.
type LocalFile struct {
	Config  *config.Config
	Body    *hclwrite.Body // of the same file
	Daemons config.Daemon  // that read it
}

// DaemonsOf returns those that have run with a file on this machine.
func DaemonsOf(local *config.Config) (daemons config.Daemon) {
	if _, err := os.Stat(filepath.Join(local.DataDir, "raft")); err == nil {
		daemons |= config.ControllerDaemon
	}
	if _, err := os.Stat(filepath.Join(local.Spool(), "jobs")); err == nil || local.Agent.LoginOnly {
		daemons |= config.AgentDaemon
	}
	return daemons
}

// daemons returns each of them that can share a key.
func (l LocalFile) daemons(key string) []config.Daemon {
	return slices.DeleteFunc([]config.Daemon{config.ControllerDaemon, config.AgentDaemon}, func(d config.Daemon) bool {
		return d&l.Daemons&config.SharersOf(key) == 0
	})
}

// Additions returns the blocks that would share the file's keys which the document lacks. Those of a controller are for
// all controllers, and those of an agent for its node alone. They replace imported values, and no others.
func (l LocalFile) Additions(shared *config.Shared) string {
	controllers := section(config.ControllersBlock, l.unshared(shared, l.Daemons&config.ControllerDaemon))
	return format(controllers + section(nodesHeader(l.Config.Name), l.unshared(shared, l.Daemons&config.AgentDaemon)))
}

func (l LocalFile) unshared(shared *config.Shared, daemon config.Daemon) (entries []entry) {
	given, bySite := shared.For(daemon, l.Config.Name), shared.SiteFor(daemon, l.Config.Name)
	for _, key := range l.Config.Shareable(daemon) {
		isShared := given.Sets(key) && l.Config.HasSameValue(given, key)
		if !isShared && !bySite.Sets(key) && l.canShare(key) {
			entries = append(entries, entry{key: key, text: l.textOf(key)})
		}
	}
	return entries
}

// Contribute returns the document with the Additions.
func (l LocalFile) Contribute(document string) (string, error) {
	shared, err := config.ParseShared(SourceName, []byte(document))
	if err != nil {
		return "", err
	}
	if additions := l.Additions(shared); additions != "" {
		return appendBlock(document, additions), nil
	}
	return document, nil
}

// canShare is false for a key that may hold a secret, or that depends on the machine.
func (l LocalFile) canShare(key string) bool {
	hasPassword := key == "accounting.postgres.dsn" && l.Config.Accounting.Postgres.HasSecret()
	return !hasPassword && !hasEnv(l.Config, key) && !l.UsesVariables(key)
}

// hasEnv reports whether a key is a command with an environment, where sites keep credentials.
func hasEnv(c *config.Config, key string) bool {
	return slices.ContainsFunc(c.Commands, func(command config.Command) bool { return "command."+command.Name == key && len(command.Env) > 0 })
}

// UsesVariables reports whether the value of one of the file's keys depends on the daemon's environment.
func (l LocalFile) UsesVariables(key string) bool {
	file, _ := hclsyntax.ParseConfig([]byte(l.textOf(key)), "", hcl.InitialPos) // it is part of a valid file
	found := false
	_ = hclsyntax.VisitAll(file.Body.(*hclsyntax.Body), func(node hclsyntax.Node) hcl.Diagnostics {
		if attribute, isKey := node.(*hclsyntax.Attribute); isKey && len(attribute.Expr.Variables()) > 0 {
			found = true
		}
		return nil
	})
	return found
}

// textOf returns the lines of a key, with their comments.
func (l LocalFile) textOf(key string) string {
	var tokens hclwrite.Tokens
	if name, isCommand := strings.CutPrefix(key, "command."); isCommand {
		tokens = l.Body.FirstMatchingBlock("command", []string{name}).BuildTokens(nil)
	} else {
		body := l.Body
		for _, block := range blocksOf(key) {
			body = body.FirstMatchingBlock(block, nil).Body()
		}
		tokens = body.GetAttribute(key[strings.LastIndex(key, ".")+1:]).BuildTokens(nil)
	}
	return strings.TrimSpace(string(tokens.Bytes())) + "\n"
}

// Redundant returns the file's keys that the document gives each of its daemons with the same value.
func (l LocalFile) Redundant(shared *config.Shared) []string {
	return slices.DeleteFunc(l.Config.Shareable(l.Daemons), func(key string) bool {
		return l.UsesVariables(key) || slices.ContainsFunc(l.daemons(key), func(daemon config.Daemon) bool {
			given := shared.For(daemon, l.Config.Name)
			return !given.Sets(key) || !l.Config.HasSameValue(given, key)
		})
	})
}

// Remove deletes a dotted key from a file that has it, and the blocks that this leaves empty.
func Remove(body *hclwrite.Body, key string) {
	if name, isCommand := strings.CutPrefix(key, "command."); isCommand {
		body.RemoveBlock(body.FirstMatchingBlock("command", []string{name}))
		return
	}
	name, rest, isNested := strings.Cut(key, ".")
	if !isNested {
		body.RemoveAttribute(name)
		return
	}
	block := body.FirstMatchingBlock(name, nil)
	Remove(block.Body(), rest)
	if len(block.Body().Attributes())+len(block.Body().Blocks()) == 0 {
		body.RemoveBlock(block)
	}
}
