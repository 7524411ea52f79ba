//go:build !wasip1

package luascript

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// VersionPrefix begins the version of each module from Script.Module.
const VersionPrefix = "0.0.0-lua-"

// Module returns a module that takes the script's files from the key "files" of its configuration. interpreter is the
// shipped module lua. The version changes only with that and with the script's declaration.
func (s *Script) Module(interpreter []byte) (module []byte, version string, err error) {
	sum := sha256.Sum256(slices.Concat(interpreter, s.manifest("", false), []byte(s.main)))
	version = fmt.Sprintf("%s%.5x", VersionPrefix, sum)
	module, err = stamp(interpreter, map[string]any{"manifest": string(s.manifest(version, false)), "script": s.main})
	return module, version, err
}

// Bundle is like Module, but its module holds the files, and has the version that the script declares.
func (s *Script) Bundle(interpreter []byte) ([]byte, error) {
	return stamp(interpreter, map[string]any{"manifest": string(s.manifest(s.Version, true)), "script": s.main, filesKey: s.text})
}

var errNoInterpreter = errors.New("the module is not the Lua interpreter of this version of Rowel")

// stamp returns a copy of a module with one more data segment, which fills stampRoom.
func stamp(module []byte, content map[string]any) ([]byte, error) {
	const headerSize, dataSection, i32Const, end = 8, 11, 0x41, 0x0b
	text, _ := json.Marshal(content) // strings always encode
	if len(text) > maxStamp-4 {
		return nil, fmt.Errorf("script too large: %d bytes as JSON, the limit is %d; move data to a feed", len(text), maxStamp-4)
	}
	for at := headerSize; at < len(module); {
		size, n := binary.Uvarint(module[at+1:])
		start := at + 1 + n
		if n <= 0 || size > uint64(len(module)-start) {
			break
		}
		section, rest := module[start:start+int(size)], module[start+int(size):]
		if module[at] != dataSection {
			at = start + int(size)
			continue
		}
		count, n := binary.Uvarint(section)
		_, address, _ := bytes.Cut(section, locator.before[:])
		if n <= 0 || len(address) < 4 {
			break
		}
		// Five bytes of signed LEB128 hold any address below 2 GiB.
		a := binary.LittleEndian.Uint32(address)
		segment := []byte{0, i32Const, byte(a) | 0x80, byte(a>>7) | 0x80, byte(a>>14) | 0x80, byte(a>>21) | 0x80, byte(a >> 28), end}
		segment = binary.LittleEndian.AppendUint32(binary.AppendUvarint(segment, uint64(4+len(text))), uint32(len(text)))
		section = slices.Concat(binary.AppendUvarint(nil, count+1), section[n:], segment, text)
		return slices.Concat(module[:at+1], binary.AppendUvarint(nil, uint64(len(section))), section, rest), nil
	}
	return nil, errNoInterpreter
}
