package client

import (
	"context"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// JobTable returns a user's table for an automation, without the submissions of its entries. It is nil if there is none.
func (c *Client) JobTable(ctx context.Context, user, automation string) (*core.JobTable, error) {
	response, err := callJobTableGet(ctx, c, &wire.GetJobTableRequest{User: user, Automation: automation})
	if response.GetTable() == nil {
		return nil, err
	}
	table := &core.JobTable{User: user, Automation: automation, Text: response.GetTable().GetText()}
	for _, entry := range response.GetTable().GetEntries() {
		table.Entries = append(table.Entries, core.TableEntry{
			Line: entry.GetLine(), Job: core.JobID(entry.GetJob()), Disabled: entry.GetDisabled(),
		})
	}
	return table, nil
}

// PutJobTable replaces a user's table and submits its jobs, all or none. A table without a text is removed.
func (c *Client) PutJobTable(ctx context.Context, table *core.JobTable) (notes []string, err error) {
	return c.putJobTable(ctx, table, false)
}

// TestJobTable returns why the cluster would refuse an entry of a table, and changes nothing.
func (c *Client) TestJobTable(ctx context.Context, table *core.JobTable) error {
	_, err := c.putJobTable(ctx, table, true)
	return err
}

func (c *Client) putJobTable(ctx context.Context, table *core.JobTable, testOnly bool) ([]string, error) {
	response, err := callJobTablePut(ctx, c, &wire.PutJobTableRequest{
		Table: wire.FromJobTable(table), Options: givenOptions(table.Submissions()...), TestOnly: testOnly,
	})
	return response.GetNotes(), err
}
