package saved

import "testing"

func TestConfirmations(t *testing.T) {
	for _, c := range []struct {
		given  Confirmations
		change string
		want   bool
	}{
		{"Calls:1d", "Calls:1d", true},
		{"a:1d Calls:1d,b:2d", "Calls:1d", true},
		{"a:1d, 'Calls Prod:1d'", "Calls Prod:1d", true},
		{"Calls:10d", "Calls:1", false},
		{"MyCalls:1d", "Calls:1d", false},
		{"Staging Calls:1d", "Calls:1d", false},
		{"a:1d,Staging Calls:1d", "Calls:1d", false},
		{"", "Calls:1d", false},
	} {
		if got := c.given.Has(c.change); got != c.want {
			t.Errorf("%q has %q: got %t", c.given, c.change, got)
		}
	}
}
