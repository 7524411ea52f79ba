package batch

import (
	"fmt"
	"os/user"
	"strconv"

	"github.com/rowelhq/rowel/core"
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
		return fmt.Errorf("permission denied: --uid and --gid require root")
	}
	if r.owner != "" {
		account, err := user.Lookup(r.owner)
		if err != nil {
			account, err = user.LookupId(r.owner)
		}
		if err != nil {
			return fmt.Errorf("--uid: unknown user %.80q on this machine", r.owner)
		}
		if spec.UID, spec.GID, err = numbers(account.Uid, account.Gid); err != nil {
			return err
		}
		spec.User = account.Username
	}
	if r.group == "" {
		return nil
	}
	group, err := user.LookupGroup(r.group)
	if err != nil {
		group, err = user.LookupGroupId(r.group)
	}
	if err != nil {
		return fmt.Errorf("--gid: unknown group %.80q on this machine", r.group)
	}
	_, spec.GID, err = numbers("0", group.Gid)
	return err
}

func numbers(uid, gid string) (uint32, uint32, error) {
	first, err := strconv.ParseUint(uid, 10, 32)
	if err != nil {
		return 0, 0, err
	}
	second, err := strconv.ParseUint(gid, 10, 32)
	return uint32(first), uint32(second), err
}
