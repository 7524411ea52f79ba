// This file is added to cmd/rowel of each version with -overlay, together with parse.go. It prints the commands, flags
// and keys as JSON, including those that the help omits, and what the version's own parsers make of every abbreviation.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

type compatInventory struct {
	Commands map[string][]map[string]any
	Keys     []string
	Meanings map[string]map[string]string
}

func init() {
	inventory := compatInventory{Commands: map[string][]map[string]any{}, Meanings: map[string]map[string]string{}}
	app := newApp(time.Now)
	inventory.addCommand("rowel", app.Flags, app.Commands)
	inventory.addMeanings(app, nil, app.Flags, app.Commands)
	inventory.addDirectives()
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

// addMeanings parses every prefix of every flag of a command and its subcommands.
func (v *compatInventory) addMeanings(app *cli.App, path []string, flags []cli.Flag, commands []*cli.Command) {
	var names []string
	for _, f := range flags {
		names = append(names, f.Names()...)
	}
	v.probe(strings.Join(slices.Concat([]string{"rowel"}, path), " "), names, func(word string) string {
		words := slices.Concat([]string{"rowel"}, path, []string{"--" + word + "=true"})
		if path == nil {
			words = append(words, "status") // a global flag needs a command
		}
		for _, parsed := range compatParse(app, words) {
			if name, found := strings.CutSuffix(parsed, "=true"); found {
				return strings.TrimPrefix(name, "--")
			}
		}
		return ""
	})
	for _, c := range commands {
		v.addMeanings(app, slices.Concat(path, []string{c.Name}), c.Flags, c.Subcommands)
	}
}

func (v *compatInventory) addDirectives() {
	var names []string
	for _, o := range batch.Options() {
		names = append(names, o.Name)
		if alias := reflect.ValueOf(o).FieldByName("Alias"); alias.IsValid() { // since 0.2.0
			names = append(names, alias.String())
		}
	}
	v.probe("#SBATCH", names, func(word string) string {
		for _, value := range []string{"", "=1"} {
			if settings, err := batch.Directives([]byte("#SBATCH --" + word + value)); err == nil {
				return settings[0].Option.Name
			}
		}
		return ""
	})
}

// probe records the option that each prefix of the names selects, if any.
func (v *compatInventory) probe(command string, names []string, meaning func(word string) string) {
	v.Meanings[command] = map[string]string{}
	for _, name := range names {
		for i := range name {
			if option := meaning(name[:i+1]); option != "" {
				v.Meanings[command][name[:i+1]] = option
			}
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
