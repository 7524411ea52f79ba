package plugincmd

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// luaWarnings finds what the sandbox lacks in the Lua scripts among some files. The trial jobs of an activation do not
// reach every branch.
func luaWarnings(files map[string]string) (warnings []string) {
	// Comments and strings match too, so that their contents are skipped.
	tokens := regexp.MustCompile(`(?s:(?:--)?\[=*\[.*?\]=*\])|--.*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|` +
		`\b(io\.popen|os\.execute|slurm\.jobs|require)\b(?:\s*\(?\s*(?:"([^"\\\n]*)"|'([^'\\\n]*)')(\s*\.\.)?)?`)
	modules := strings.Fields("bit bit32 coroutine debug io math os package string table")
	for name := range files {
		modules = append(modules, strings.TrimSuffix(path.Base(strings.TrimSuffix(name, "/init.lua")), ".lua"))
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text := files[name]
		if path.Ext(name) != ".lua" && !strings.Contains(text, "function slurm_job_submit") {
			continue
		}
		for _, at := range tokens.FindAllStringSubmatchIndex(text, -1) {
			group := func(template string) string { return string(tokens.ExpandString(nil, template, text, at)) }
			if problem := luaProblem(group("$1"), group("$2$3"), group("$4") == "", modules); problem != "" {
				warnings = append(warnings, fmt.Sprintf("%s:%d: %s", name, strings.Count(text[:at[0]], "\n")+1, problem))
			}
		}
	}
	return warnings
}

// luaProblem judges the use of a name. The argument is the string that follows it, which may be incomplete.
func luaProblem(name, argument string, complete bool, modules []string) string {
	const manual = " (docs/plugins/lua.md#external-programs)"
	switch module := argument[strings.LastIndexAny(argument, "./")+1:]; {
	case name == "io.popen":
		return "io.popen runs no program, and answers only id, groups, ls and cat. Another command is a script error: save its " +
			"output in a file, add that with --file and read it with io.open" + manual
	case name == "os.execute":
		return "os.execute is a script error: run the program from an automation or the prolog" + manual
	case name == "slurm.jobs":
		return "slurm.jobs is a script error: limit the number of jobs with a QOS or an account"
	case name == "require" && complete && module != "" && !slices.Contains(modules, module):
		return fmt.Sprintf("module %q not found: add its .lua file with --file; C modules are not supported", argument)
	}
	return ""
}
