package luascript

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// maxStamp is the room for a stamp: a little-endian u32 size, and that much JSON with the keys manifest, script and,
// if the module holds them, files. It takes no space in a module until it is used.
const maxStamp = 1 << 20

var stampRoom [maxStamp]byte

// locator lets Script.Module find the address of stampRoom in a module's data.
var locator = struct {
	before [16]byte
	room   *[maxStamp]byte
	after  byte // keeps the address's zeros within the data segment
}{[16]byte{'r', 'o', 'w', 'e', 'l', ' ', 's', 't', 'a', 'm', 'p', ' ', 'a', 't', ':', 0xff}, &stampRoom, 0xff}

// StampedOr returns the plugin that the running module is stamped with, or else its argument. The shipped plugin lua
// registers the result.
func StampedOr(unstamped sdk.Plugin) sdk.Plugin {
	size := binary.LittleEndian.Uint32(locator.room[:])
	if size == 0 {
		return unstamped
	}
	stamp, err := json.Parse(locator.room[4 : 4+size])
	if err != nil {
		panic("read the stamp: " + err.Error())
	}
	return stamped(stamp)
}

func stamped(stamp json.Value) sdk.Plugin {
	manifest := []byte(stamp.Get("manifest").Text(""))
	m, _ := json.Parse(manifest) // the SDK wrote it
	info := sdk.Info{
		Name: m.Get("name").Text(""), Version: m.Get("version").Text(""), Description: m.Get("description").Text(""),
		ConfigSchema: m.Get("config_schema").Text(""),
	}
	script := &Script{declaration: declaration{
		kind: m.Get("kind").Text(""), Inputs: m.Get("inputs").Texts(), Grants: m.Get("grants").Texts(),
		OnFailure: m.Get("on_failure").Text(""),
	}}
	around := surroundings{read: readFile, list: listDir, print: func(text string) { sdk.Log(abi.LogInfo, strings.TrimSpace(text)) }}
	configure := func(config json.Value) (err error) {
		source, embedded := config.Get(filesKey), stamp.Get(filesKey).Exists()
		if embedded {
			source = stamp.Get(filesKey)
		}
		files := map[string]string{}
		for name, text := range source.Fields() {
			files[name] = text.Text("")
		}
		around.config = config
		script, err = Load(info.Name, stamp.Get("script").Text(""), files)
		if err == nil && !bytes.Equal(script.manifest(info.Version, embedded), manifest) {
			return errors.New("the script's declaration differs from that of the installed version: activate the .lua file itself")
		}
		return err
	}
	return script.plugin(info, configure, func(request, answer any, data *abi.Data) {
		around.data = data
		if err := script.run(request, answer, around); err != nil {
			// The host reports the last line. A panic would add a stack trace of the interpreter.
			fmt.Fprintln(os.Stderr, strings.Join(strings.Fields(err.Error()), " "))
			os.Exit(1)
		}
	})
}

func readFile(path string) (string, error) {
	content, err := os.ReadFile(path)
	return string(content), err
}

func listDir(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names, err
}
