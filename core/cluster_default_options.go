package core

// DefaultOptions has a site's values for the options that a job or a step leaves out. Each is named after its option, and
// the zero value changes nothing. It requires feature level 9.
type DefaultOptions struct {
	// A job gets these at its submission, after the admission rules.
	KillOnInvalidDep bool `json:"kill_on_invalid_dep,omitempty"`
	OneTaskPerCore   bool `json:"one_task_per_core,omitempty"` // --ntasks-per-core=1

	MailDomain string `json:"mail_domain,omitempty"` // mail without --mail-user goes to USER@DOMAIN

	Append bool `json:"append,omitempty"` // --open-mode=append, for jobs and for steps

	// A step gets these as they were when its job started.
	KillOnBadExit bool     `json:"kill_on_bad_exit,omitempty"`
	OOMKillStep   bool     `json:"oom_kill_step,omitempty"`
	Wait          Duration `json:"wait,omitempty"`
	CPUBind       string   `json:"cpu_bind,omitempty"` // none, threads, cores, sockets or ldoms
}

// maxMailDomain is the length of the longest domain name.
const maxMailDomain = 253

func (c *specChecker) checkDefaultOptions(d DefaultOptions) {
	const at = "slurm.default_options"
	c.duration(at+".wait", d.Wait)
	c.oneOf(at+".cpu_bind", d.CPUBind, "none", "threads", "cores", "sockets", "ldoms")
	if d.MailDomain != "" && !IsMailDomain(d.MailDomain) {
		c.add(at+".mail_domain", "spec_mail_domain_invalid", d.MailDomain)
	}
}

// IsMailDomain reports whether a text can be DefaultOptions.MailDomain.
func IsMailDomain(text string) bool {
	return len(text) <= maxMailDomain && recipient().MatchString("user@"+text)
}
