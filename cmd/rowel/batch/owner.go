package batch

import (
	"fmt"
	"strconv"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// ownerOptions let root submit a job as another user.
func ownerOptions() []Option {
	return []Option{
		{
			Name: "uid", Value: "USER", Where: OnSubmit | InScript,
			Usage: "run the job as this user name or UID; requires root on a controller's socket (default: you)",
			set:   func(r *Request, v string) error { r.ForOther = true; return setText(&r.owner, v) },
		},
		{
			Name: "gid", Value: "GROUP", Where: OnSubmit | InScript,
			Usage: "run the job with this group name or GID; requires root on a controller's socket (default: yours)",
			set:   func(r *Request, v string) error { r.ForOther = true; return setText(&r.group, v) },
		},
	}
}

// become makes the job that of the user and group that the options name.
func (r *Request) become(spec *core.JobSpec, by Submitter) error {
	if r.ForOther && by.UID != 0 {
		return core.Refuse(core.Denied, "permission_denied", "--uid and --gid require root")
	}
	if r.owner != "" {
		account, err := client.PatientAccounts().User(r.owner)
		if uid, notNumber := strconv.ParseUint(r.owner, 10, 32); err != nil && notNumber == nil {
			account, err = client.PatientAccounts().UserByID(uint32(uid))
		}
		if err != nil {
			return fmt.Errorf("--uid: unknown user %.80q on this machine", r.owner)
		}
		spec.UID, spec.GID = account.UID, account.GID
		spec.User = account.Name
	}
	if r.group == "" {
		return nil
	}
	group, err := client.PatientAccounts().Group(r.group)
	if gid, notNumber := strconv.ParseUint(r.group, 10, 32); err != nil && notNumber == nil {
		group, err = client.PatientAccounts().GroupByID(uint32(gid))
	}
	if err != nil {
		return fmt.Errorf("--gid: unknown group %.80q on this machine", r.group)
	}
	spec.GID = group.GID
	return nil
}
