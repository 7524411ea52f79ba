package slurmrest

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

func reservationForm() form {
	all := slices.Concat(attributes(text, mapping{path: "name"}),
		attributes(point,
			mapping{path: "start_time"},
			mapping{path: "end_time"},
		),
		attributes(bound, mapping{path: "duration"}),
		attributes(flagSet, mapping{path: "flags"}))
	for _, key := range slurmattr.ReservationKeys {
		at := len(all)
		if key.Name == "Licenses" { // those of TRES replace them
			at = 0
		}
		all = slices.Insert(all, at, tableAttribute(key.Kind, key.Member, key.Name)...)
	}
	return form{
		attributes: all,
		lacks:      "burst_buffer comment max_start_delay purge_completed", readOnly: "core_specializations watts",
		marker: "core_specializations",
	}
}

// getReservations answers an unknown name with status 200 in the versions that can delete one, as slurmrestd does if
// no reservation is left. Slinky's client reads a reservation after deleting it, and takes any other status for a failure.
func getReservations(c *call) (any, error) {
	code := slurmerr.InvalidQuery
	if c.version >= 43 {
		code = slurmerr.NoError
	}
	return inventory(scontrol.Reservations, code, "Unable to find reservation")(c)
}

func postReservation(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	return c.setReservations([]object{body})
}

func postReservations(c *call) (any, error) {
	lists, err := c.readRecords("reservations")
	if err != nil {
		return nil, err
	}
	return c.setReservations(lists["reservations"])
}

// setReservations returns the reservations as they are stored, in the form of a request.
func (c *call) setReservations(records []object) ([]object, error) {
	current, err := c.reservations()
	if err != nil {
		return nil, err
	}
	changes, err := c.changesOf("reservations", records, current, reservationForm(), (*posted).reservation, slurmerr.InvalidReservation)
	if err != nil {
		return nil, err
	}
	err = c.control(func(e *scontrol.Editor) error {
		_, err := e.SetReservations(c.Context(), changes...)
		return err
	})
	if err != nil {
		return nil, err
	}
	stored, err := c.reservations()
	if err != nil {
		c.warn("the change is applied, but reading its result failed: " + err.Error())
	}
	results := []object{}
	for _, record := range records {
		if r := stored[ownName(record)]; r != nil {
			results = append(results, reservationMessage(r))
		}
	}
	return results, nil
}

func (c *call) reservations() (map[string]object, error) {
	records, err := scontrol.Reservations(c.Context(), c.client, "", c.now)
	if err != nil {
		return nil, err
	}
	return c.shown("reservation_info", slices.Values(records), ownName)
}

func (p *posted) reservation() ([]scontrol.Assignment, error) {
	list := p.assignments()
	moves := p.changed.text("start_time") != ""
	if moves {
		list = append(list, scontrol.Assign("StartTime", "", p.changed.text("start_time")))
	}
	if end := p.given.text("end_time"); end != "" && (p.changed.has("end_time") || moves && !p.changed.has("duration")) {
		list = append(list, scontrol.Assign("EndTime", "", end))
	}
	added, removed := p.difference("flags")
	if p.changed.has("duration") {
		sign := ""
		if slices.Contains(added, "DURATION_PLUS") {
			sign = "+"
		} else if slices.Contains(added, "DURATION_MINUS") {
			sign = "-"
		}
		list = append(list, scontrol.Assign("Duration", sign, p.changed.text("duration")))
	}
	if flags := reservationFlags(added, removed, p.whole); len(flags) > 0 {
		list = append(list, scontrol.Assign("Flags", "", strings.Join(flags, ",")))
	}
	return list, nil
}

// reservationFlags returns scontrol's flags. A request removes one with the prefix NO_, a whole record by leaving it out.
func reservationFlags(added, removed []string, whole bool) (flags []string) {
	const derived, replacement = "SPEC_NODES ALL_NODES ANY_NODES", "REPLACE REPLACE_DOWN STATIC"
	replaces := slices.ContainsFunc(added, func(flag string) bool { return isListed(flag, replacement) })
	for _, flag := range removed {
		if whole && !isListed(flag, derived) && !(replaces && isListed(flag, replacement)) {
			flags = append(flags, "-"+flag)
		}
	}
	for _, flag := range except(added, "DURATION_PLUS", "DURATION_MINUS", "REOCCURRING") {
		if name, negated := strings.CutPrefix(flag, "NO_"); negated && flag != "NO_HOLD_JOBS_AFTER_END" {
			flag = "-" + name
		}
		flags = append(flags, flag)
	}
	return flags
}

// reservationMessage converts a reservation's record to the form in which a request describes it.
func reservationMessage(r object) object {
	message := object{}
	for name := range strings.FieldsSeq("name partition features flags start_time end_time") {
		message[name] = r[name]
	}
	for name := range strings.FieldsSeq("users groups accounts licenses") {
		message[name] = slurmfmt.List(textOf(r, name))
	}
	for name := range strings.FieldsSeq("node_count core_count") {
		message[name] = object{"set": true, "infinite": false, "number": r[name]}
	}
	nodes, _ := core.ExpandHosts(textOf(r, "node_list")) // none if it has only licenses
	message["node_list"] = append([]string{}, nodes...)
	return message
}
