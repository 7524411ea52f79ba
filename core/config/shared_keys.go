package config

import (
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Daemon is a set of the daemons that read a key.
type Daemon uint8

// The daemons that follow the shared settings.
const (
	ControllerDaemon Daemon = 1 << iota
	AgentDaemon
)

// sharers has the readers of each block or key that can be shared. An entry for a key overrides that of its block.
// What is not listed belongs to one machine, so that a controller starts and votes without the shared settings.
var sharers = map[string]Daemon{
	"log":     ControllerDaemon | AgentDaemon,
	"plugins": ControllerDaemon | AgentDaemon,
	"command": ControllerDaemon | AgentDaemon,

	"accounting":            ControllerDaemon,
	"api.login_token_life":  ControllerDaemon,
	"backup.kept_elsewhere": ControllerDaemon,
	"health":                ControllerDaemon,
	"jobs":                  ControllerDaemon,
	"mail":                  ControllerDaemon,
	"oidc":                  ControllerDaemon,
	"reconfigure":           ControllerDaemon,
	"scheduler":             ControllerDaemon,

	"agent":      AgentDaemon,
	"containers": AgentDaemon,
	"hooks":      AgentDaemon,

	"agent.advertise":     0,
	"agent.controllers":   0,
	"agent.discover":      0,
	"agent.hardware_root": 0,
	"agent.listen":        0,
	"agent.login_only":    0,
	"agent.socket":        0,
	"agent.spool_dir":     0,
	"plugins.policy":      0, // a faulty one stops a controller after its start
}

// SharersOf returns the daemons that can take a dotted key from the shared settings. It is empty for a machine's own key.
func SharersOf(key string) Daemon {
	if readers, listed := sharers[key]; listed {
		return readers
	}
	block, _, _ := strings.Cut(key, ".")
	return sharers[block]
}

// commandPrefix begins the key of a command block, which is shared and overridden as a whole.
const commandPrefix = "command."

// plainKeys are all keys outside of labelled blocks.
var plainKeys = sync.OnceValue(func() []string { return keys(reflect.TypeFor[Config]()) })

// keysSet returns the keys that a file has set, in the order of the schema.
func (c *Config) keysSet() []string {
	set := slices.DeleteFunc(slices.Clone(plainKeys()), func(key string) bool { return !c.Sets(key) })
	for _, command := range c.Commands {
		set = append(set, commandPrefix+command.Name)
	}
	return set
}

// Sets reports whether a file has set a dotted key, even to its default.
func (c *Config) Sets(key string) bool {
	_, set := c.source.keys[key]
	return set
}

// value returns the field of a key. It is invalid for a command that the configuration lacks.
func (c *Config) value(key string) reflect.Value {
	if name, isCommand := strings.CutPrefix(key, commandPrefix); isCommand {
		if at := slices.IndexFunc(c.Commands, func(command Command) bool { return command.Name == name }); at >= 0 {
			return reflect.ValueOf(&c.Commands[at]).Elem()
		}
		return reflect.Value{}
	}
	field := reflect.ValueOf(c).Elem()
	for name := range strings.SplitSeq(key, ".") {
		index, _ := fieldOf(field.Type(), name)
		field = field.Field(index)
	}
	return field
}

// HasSameValue reports whether two configurations agree on a dotted key.
func (c *Config) HasSameValue(other *Config, key string) bool {
	own, theirs := c.value(key), other.value(key)
	if !own.IsValid() || !theirs.IsValid() {
		return own.IsValid() == theirs.IsValid()
	}
	return reflect.DeepEqual(own.Interface(), theirs.Interface())
}

// take gives a key the value that it has in another configuration, with its place in that file.
func (c *Config) take(from *Config, key string) {
	if !c.value(key).IsValid() {
		c.Commands = append(c.Commands, Command{Name: strings.TrimPrefix(key, commandPrefix)})
	}
	c.value(key).Set(from.value(key))
	c.source.keys[key] = from.source.keys[key]
	if !strings.HasPrefix(key, commandPrefix) {
		return
	}
	for _, name := range namesIn(reflect.TypeFor[Command]()) {
		delete(c.source.keys, key+"."+name)
		if at, set := from.source.keys[key+"."+name]; set {
			c.source.keys[key+"."+name] = at
		}
	}
}
