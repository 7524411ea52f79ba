package inputfile

import "testing"

func TestTypoDistanceCountsASwapAsOneEdit(t *testing.T) {
	for typed, want := range map[string]int{
		"submit": 0, "submt": 1, "submitt": 1, "sabmit": 1, "sübmit": 1, "subm\xfft": 1,
		"usbmit": 1, "sumbit": 1, "submti": 1, "usbmti": 2, "sumbi": 2, "": 6, "xyz": 6,
	} {
		if got := TypoDistance(typed, "submit"); got != want {
			t.Errorf("%q: distance %d, want %d", typed, got, want)
		}
	}
}
