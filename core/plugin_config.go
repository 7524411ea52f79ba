package core

import "encoding/json"

// maxPluginFilesBytes bounds a configuration that has files. A slot keeps MaxUndo earlier configurations.
const maxPluginFilesBytes = 512 << 10

// CheckPluginConfigSize returns an Exhausted error if a plugin's configuration is too large. Its member "files"
// does not count towards MaxPluginConfigBytes; using that room requires feature level 4.
func CheckPluginConfigSize(config []byte) error {
	if len(config) <= MaxPluginConfigBytes {
		return nil
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal(config, &members) // anything but an object has no files
	if size := len(config) - len(members["files"]); size > MaxPluginConfigBytes {
		return Refuse(Exhausted, "plugin_config_too_large", size, MaxPluginConfigBytes)
	}
	if len(config) > maxPluginFilesBytes {
		return Refuse(Exhausted, "plugin_files_too_large", len(config), maxPluginFilesBytes)
	}
	return nil
}
