package sdk

import (
	"github.com/rowelhq/rowel/sdk/abi"
)

// Automation is a plugin that responds to events and to a timer with actions. It runs on the leader.
type Automation struct {
	Info
	Configure Configure

	// Inputs names the events and other inputs that the plugin reads; see abi.AutomationInputs.
	Inputs []string

	// Grants lists the permissions that the automation needs, such as "action:cancel" or "command:export". The
	// automation cannot be activated unless the operator grants them. The operator can grant more.
	Grants []string

	// React adds actions to the answer. It must store any state for later calls in r.Data, not in variables.
	React func(r *abi.AutomationRequest, answer *abi.AutomationAnswer)
}

func (a Automation) describe() []byte     { return a.manifest(abi.KindAutomation, a.Inputs, a.Grants, "") }
func (a Automation) configure() Configure { return a.Configure }

func (a Automation) work(request, out []byte) []byte {
	var answer abi.AutomationAnswer
	a.React(decode(request, readAutomationRequest), &answer)
	return appendAutomationAnswer(out[:0], &answer)
}
