package core

import "testing"

func TestBudgetIsValidated(t *testing.T) {
	for budget, valid := range map[Budget]bool{
		"": true, "cpu=0": true, "gres/gpu:a100=60,license/matlab=1,mem=9007199254740992,wall=5": true,
		"cpu": false, "cpu=": false, "cpu=-1": false, "cpu=1.5": false, "cpu=1,": false, "cpu=1,cpu=2": false, "cpu=9007199254740993": false,
		"gpu=1": false, "energy=1": false, "gres/=1": false, "gres/a b=1": false, " cpu=1": false,
	} {
		if err := budget.Validate(); (err == nil) != valid {
			t.Errorf("%q: %v", budget, err)
		}
	}
}

func FuzzBudget(f *testing.F) {
	f.Add("cpu=60,gres/gpu=2")
	f.Fuzz(func(t *testing.T, text string) {
		if Budget(text).Validate() != nil {
			return
		}
		var again Budget
		for resource, amount := range Budget(text).Amounts() {
			if again = again.With(resource, amount); again.Of(resource) != amount || again.With(resource, -1).Of(resource) != -1 {
				t.Errorf("%s of %q is lost in %q", resource, text, again)
			}
		}
		if err := again.Validate(); err != nil {
			t.Error(err)
		}
	})
}
