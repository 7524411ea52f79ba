// This file is added to cmd/rowel of each version with -overlay. It prints the commands, flags and keys as JSON,
// including those that the help omits.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

type compatInventory struct {
	Commands map[string][]map[string]any
	Keys     []string
}

func init() {
	inventory := compatInventory{Commands: map[string][]map[string]any{}}
	app := newApp(time.Now)
	inventory.addCommand("rowel", app.Flags, app.Commands)
	inventory.addKeys("config", reflect.TypeFor[config.Config]())
	inventory.addKeys("spec", reflect.TypeFor[core.ClusterSpec]())
	if err := json.NewEncoder(os.Stdout).Encode(inventory); err != nil {
		panic(err)
	}
	os.Exit(0)
}

func (v *compatInventory) addCommand(path string, flags []cli.Flag, commands []*cli.Command) {
	v.Commands[path] = nil
	for _, f := range flags {
		v.Commands[path] = append(v.Commands[path], map[string]any{
			"Names": f.Names(), "TakesValue": f.(cli.DocGenerationFlag).TakesValue(), "Type": fmt.Sprintf("%T", f),
		})
	}
	for _, c := range commands {
		for _, name := range c.Names() {
			v.addCommand(path+" "+name, c.Flags, c.Subcommands)
		}
	}
}

// addKeys reads struct tags as core/config does.
func (v *compatInventory) addKeys(path string, block reflect.Type) {
	if block.Kind() == reflect.Slice || block.Kind() == reflect.Pointer {
		block = block.Elem()
	}
	if block.Kind() != reflect.Struct {
		return
	}
	for field := range block.Fields() {
		if name, _, _ := strings.Cut(cmp.Or(field.Tag.Get("hcl"), field.Tag.Get("json")), ","); name != "" {
			v.Keys = append(v.Keys, path+"."+name)
			v.addKeys(path+"."+name, field.Type)
		}
	}
}
