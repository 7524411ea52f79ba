package main

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"fmt"
	"reflect"
)

var (
	pluginNames = []string{"strict", "limits", "disk", "burn", "mender"}
	pluginKinds = map[string]string{
		"strict": "policy", "limits": "admission", "disk": "check", "burn": "check", "mender": "automation",
	}
	actionKinds = []string{
		"cancel", "requeue", "hold", "release", "notify", "annotate", "drain", "resume", "power", "reboot", "allow", "run",
		"signal", "suspend", "resume_job", "requeue_finished", "warn", "end_reservation", "check", "blame",
	}
)

func checksum(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func (r *recorder) install(name, version string) []object {
	upload, sum := r.key(), checksum(name+version)
	plugin := object{"name": name, "version": version, "kind": pluginKinds[name], "sha256": sum, "size": 100, "installed_by": "root"}
	return []object{
		{"begin_upload": object{"upload": upload, "sha256": sum, "packed": len(name)}},
		{"upload_piece": object{"upload": upload, "data": []byte(name)}},
		{"install_plugin": object{"upload": upload, "plugin": plugin}},
	}
}

func (r *recorder) activate(name string) object {
	activation := object{"plugin": object{"name": name, "version": "1.0.0"}, "config": fmt.Sprintf(`{"a":%d}`, r.IntN(9)), "by": "root"}
	if name == "burn" {
		activation["routine"] = object{"when": "idle"}
	}
	if pluginKinds[name] == "automation" {
		grants := []string{"command:site"}
		for _, kind := range actionKinds {
			grants = append(grants, "action:"+kind)
		}
		activation["grants"] = grants
	}
	return object{"activate_plugin": activation}
}

func (r *recorder) pluginCommands() []object {
	name := pick(r, pluginNames...)
	named := object{"name": name, "by": "root"}
	entries := []object{{"key": []byte(r.user()), "value": []byte(r.key())}}
	write := object{"plugin": name, "base": field(r.ask("PluginState", name), "Version"), "entries": entries}
	switch r.IntN(5) {
	case 0:
		remove := object{"remove_plugin": object{"plugin": object{"name": name, "version": "1.1.0"}, "by": "root"}}
		return append(r.install(name, "1.1.0"), remove)
	case 1:
		return append(r.install(name, "1.0.0"), object{pick(r, "deactivate_plugin", "rollback_plugin"): named}, r.activate(name))
	}
	return []object{pick(r,
		r.activate(name),
		object{"reset_plugin": named},
		object{"seal_seeds": object{"by": "c1"}},
		object{"put_feed": object{"name": "racks", "sha256": checksum(name), "content": []byte(name), "by": "root"}},
		object{"remove_feed": object{"name": "racks"}},
		object{"apply_plan": object{"state": []object{write}}},
		object{"clear_plugin_state": object{"plugin": name}},
	)}
}

func (r *recorder) automationCommand() object {
	var calls []string
	if all := r.ask("CommandCalls"); all.IsValid() {
		for call := range all.Seq() {
			calls = append(calls, field(call, "ID").(string))
		}
	}
	switch n := r.IntN(10); {
	case n < 2 && len(calls) > 0:
		return object{"finish_calls": object{"outcomes": []object{{"id": pick(r, calls...), "exit_code": r.IntN(2)}}}}
	case n < 3 && len(calls) > 0:
		return object{"control_runs": object{"verb": pick(r, "skip", "replay"), "ids": calls[:1], "by": "root"}}
	case n == 3:
		entries := []object{{"line": 1, "submission": r.submission(r.jobSpec("ann"))}}
		table := object{"user": "ann", "automation": "mender", "text": []byte(r.key()), "entries": entries}
		return object{"put_job_table": object{"table": table, "by": "ann"}}
	}
	call := object{"slot": "mender", "actions": []object{r.action(), r.action()}}
	if cursor := field(r.ask("EventCursor", "mender"), "Next"); cursor != nil {
		call["activation"] = r.store.View().PluginSlot("automation", "mender").Active.Index
		call["from"], call["to"] = cursor, pick(r, cursor, r.ask("NextEvent").Interface())
	}
	return object{"apply_actions": call}
}

func (r *recorder) action() object {
	job := r.anyJob()
	action := object{"kind": pick(r, append(actionKinds, "run", "run", "resume")...), "reason": "because"}
	switch action["kind"] {
	case "drain", "resume", "reboot":
		action["nodes"] = []string{r.node()}
	case "power":
		action["nodes"], action["power"] = []string{"cloud1"}, pick(r, "powering_up", "powering_down", "powered_down")
	case "allow":
		action["account"], action["resource"], action["seconds"] = "optics", "cpu", r.IntN(1e7)
	case "run":
		action["command"], action["retry"] = "site", r.oneIn(2)
	case "end_reservation":
		action["reservation"] = r.reservationName()
	default:
		action["job"], action["key"], action["value"] = job.GetId(), "key", "value"
	}
	return action
}

// restore drafts the restore of the last snapshot, in this cluster or as that of a lost one.
func (r *recorder) restore(foreign bool) []object {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestCompression)
	must(err)
	_, err = w.Write(r.log.Snapshots[len(r.log.Snapshots)-1].Data)
	must(err)
	must(w.Close())
	return []object{
		{"begin_upload": object{"upload": "saved", "sha256": checksum(packed.String()), "packed": packed.Len(), "snapshot": true}},
		{"upload_piece": object{"upload": "saved", "data": packed.Bytes()}},
		{"restore_state": object{"upload": "saved", "foreign": foreign, "by": "root"}},
	}
}

// ask calls a method of the view that not every release has. The value is invalid if this one lacks it.
func (r *recorder) ask(name string, arguments ...string) reflect.Value {
	method := reflect.ValueOf(r.store.View()).MethodByName(name)
	if !method.IsValid() {
		return reflect.Value{}
	}
	var values []reflect.Value
	for _, argument := range arguments {
		values = append(values, reflect.ValueOf(argument))
	}
	return method.Call(values)[0]
}

// field returns a field of an answer, or nil without an answer.
func field(answer reflect.Value, name string) any {
	answer = reflect.Indirect(answer)
	if !answer.IsValid() {
		return nil
	}
	return answer.FieldByName(name).Interface()
}
