package core

import (
	"regexp"
	"strings"
	"sync"
)

// recipient is a user or an address that no mail program takes for an option, a file or a
// command.
var recipient = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._+-]*(@[A-Za-z0-9][A-Za-z0-9.-]*)?$`)
})

// maxRecipients bounds whom one job writes to.
const maxRecipients = 10

// Recipients returns the addresses for the job's mail, by default its owner. It returns an Invalid error for
// a malformed address.
func (s *JobSpec) Recipients() ([]string, error) {
	to := s.On().MailTo
	if to == "" {
		to = s.User
		if domain, name, _ := strings.Cut(to, `\`); recipient().MatchString(domain) && recipient().MatchString(name) {
			return []string{to}, nil // without its domain, the name may be another user's
		}
	}
	list := strings.Split(to, ",")
	if len(list) > maxRecipients {
		return nil, Refuse(Invalid, "mail_addresses_too_many", maxRecipients, len(list))
	}
	for _, address := range list {
		if !recipient().MatchString(address) {
			return nil, Refuse(Invalid, "mail_address_invalid", address)
		}
	}
	return list, nil
}
