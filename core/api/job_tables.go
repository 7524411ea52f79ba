package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// get returns a user's table.
func (s jobTableService) get(ctx context.Context, q *wire.GetJobTableRequest) (*wire.GetJobTableResponse, error) {
	id := callerOf(ctx)
	user := s.server.tableOwner(id, q.GetUser())
	if user != id.User && id.Role < core.RoleOperator {
		return nil, core.Refuse(core.Denied, "job_table_denied", user)
	}
	view := s.server.config.View()
	table := s.server.tableOf(ctx, view, user, q.GetAutomation())
	isInherited := table != nil && id.Role < core.RoleOperator && !(access{id, view.Rules()}).ownsTable(table)
	if isInherited && id.UID == noID {
		return nil, s.server.noAccount(id)
	}
	if table == nil || isInherited {
		return &wire.GetJobTableResponse{}, nil
	}
	answer := &wire.GetJobTableResponse{Table: wire.FromJobTable(table)}
	for _, entry := range answer.GetTable().GetEntries() {
		entry.Submission = nil
	}
	return answer, nil
}

// ownsTable reports whether a table's jobs are the caller's. It is stored under a name, which may have been reused.
func (v access) ownsTable(table *core.JobTable) bool {
	return len(table.Entries) == 0 || v.isOwner(&table.Entries[0].Submission.Spec)
}

// tableOwner returns the user whom a request names, by default its caller.
func (s *Server) tableOwner(id identity, named string) string {
	if named == "" || named == id.User {
		return id.User
	}
	return s.userNames().OfCaller(named)
}

// tableOf returns a user's table, or nil. An earlier release may have stored it under another spelling, and a
// renamed user has it under the former name.
func (s *Server) tableOf(ctx context.Context, view *state.View, user, automation string) *core.JobTable {
	for _, name := range s.withFormerNames(s.userNames().All(ctx, []string{user})) {
		if table := view.JobTable(name, automation); table != nil {
			return table
		}
	}
	return nil
}

// put replaces a user's table.
func (s jobTableService) put(ctx context.Context, id identity, q *wire.PutJobTableRequest) (*wire.PutJobTableResponse, error) {
	d, sent := commandBuilder{s.server, s.server.config.View(), id}, q.GetTable()
	user := s.server.tableOwner(id, sent.GetUser())
	switch {
	case user != id.User && id.Role < core.RoleAdmin:
		return nil, core.Refuse(core.Denied, "job_table_denied", user)
	case len(sent.GetEntries()) > core.MaxSubmissions:
		return nil, core.Refuse(core.Invalid, "submission_count_invalid", core.MaxSubmissions, len(sent.GetEntries()))
	}
	old := s.server.tableOf(ctx, d.view, user, sent.GetAutomation())
	ctx, transaction := activation.Begin(ctx)
	defer transaction.End()
	table := core.JobTable{User: user, Automation: sent.GetAutomation(), Text: sent.GetText()}
	answer := &wire.PutJobTableResponse{}
	for i, entry := range sent.GetEntries() {
		one := &wire.SubmitRequest{Jobs: []*wire.Submission{entry.GetSubmission()}}
		if i < len(q.GetOptions()) {
			one.Options = q.GetOptions()[i : i+1]
		}
		notes, err := d.addTableEntry(ctx, &table, entry.GetLine(), one)
		if err != nil {
			return nil, core.Refuse(core.KindOf(err), "in_table_line", entry.GetLine(), err)
		}
		answer.Notes = append(answer.Notes, notes...)
	}
	slices.Sort(answer.Notes)
	answer.Notes = slices.Compact(answer.Notes)
	if len(table.Entries) > 0 { // Apply does not check all of a large table
		if err := d.view.CheckSubmissions(table.Submissions(), transaction.Changes()); err != nil {
			return nil, err
		}
	}
	if q.GetTestOnly() {
		return answer, nil
	}
	command := core.PutJobTable{Table: table, By: id.User, State: transaction.Changes()}
	if old != nil && old.User != user {
		command.FormerUser = old.User
	}
	writeOf(ctx).setReply(answer)
	_, err := s.server.config.Replica.Propose(ctx, command)
	return answer, err
}

// addTableEntry takes one job through all that a submission passes, and appends it to a table.
func (d commandBuilder) addTableEntry(ctx context.Context, table *core.JobTable, line uint32, q *wire.SubmitRequest) ([]string, error) {
	if err := d.server.config.Admit(); err != nil {
		return nil, err
	}
	command, err := d.normalize(q)
	if err != nil {
		return nil, err
	}
	if err := d.validate(command); err != nil {
		return nil, err
	}
	job := &command.Jobs[0]
	table.MarkEntry(&job.Spec, line)
	notes, err := d.admit(ctx, command.Jobs)
	if err != nil {
		return nil, err
	}
	if check := d.server.config.CheckQueue; check != nil {
		if err := check(d.view, job); err != nil {
			return nil, err
		}
	}
	if _, err := d.view.TrySubmit(*job, time.Now()); err != nil { // Apply would not name the line
		return nil, err
	}
	table.Entries = append(table.Entries, core.TableEntry{Line: line, Submission: *job})
	return notes, nil
}

// jobTableWarnings names the inactive automations for which users have recurring jobs.
func (s *Server) jobTableWarnings() (warnings []string) {
	for _, waiting := range s.config.View().InactiveJobTables() {
		warnings = append(warnings, fmt.Sprintf("the automation %s is not active, so the tables of %d users do not recur: "+
			"activate it again, also in the file that you apply", waiting.Automation, waiting.Users))
	}
	return warnings
}
