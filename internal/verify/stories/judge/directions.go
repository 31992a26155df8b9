package judge

import (
	"cmp"
	"strings"
)

// This file checks the promises of docs/backends/orders.md: names for one call, the relay, and addresses.

// Profile is the name and the picture of a user.
type Profile struct{ Name, Picture string }

// LoginOf returns the profile with which a user logs in.
func LoginOf(user string) Profile { return Profile{NameOf(user), "https://faces.example/" + user} }

// Aliases says what may-invite gives to each user for a call. The zero value gives nothing.
type Aliases string

// The kinds of aliases.
const (
	OnlyNames        Aliases = "names"
	OnlyPictures     Aliases = "pictures"
	NamesAndPictures Aliases = "both"
)

// Of returns the alias of a user or an address. The users of an address share one answer, so the users who can be
// in a team have one alias.
func (a Aliases) Of(user string) (alias Profile) {
	if team := UsersAt(user); team != nil {
		user = team[0]
	}
	if user == "cat" {
		user = "ben"
	}
	if a == OnlyNames || a == NamesAndPictures {
		alias.Name = "Agent " + user
	}
	if a == OnlyPictures || a == NamesAndPictures {
		alias.Picture = "https://masks.example/" + user
	}
	return alias
}

// shownProfile returns what the other users of a call must see of a user.
func (c *Chronicle) shownProfile(user string) Profile {
	return cmp.Or(c.Aliases.Of(user), LoginOf(user))
}

// Disclosure is a frame or a push that has brought the name or the picture of a login to another user.
type Disclosure struct {
	To      string
	Text    string // the name or the picture
	Message string
}

// ICEAnswer is what the SDK has told an app about the servers for a call.
type ICEAnswer struct {
	User, Call string
	At         Time
	RelayOnly  bool
}

const addressPrefix = "line+"

// AddressOf returns the address for which may-invite names some users.
func AddressOf(users ...string) string { return addressPrefix + strings.Join(users, "+") }

// UsersAt is the inverse of [AddressOf]. It returns nil for the id of a user.
func UsersAt(address string) []string {
	if users, ok := strings.CutPrefix(address, addressPrefix); ok {
		return strings.Split(users, "+")
	}
	return nil
}

func (t *trial) checkNames() {
	if t.Aliases == "" {
		return
	}
	for _, call := range t.Calls() {
		t.expect(subject{check: Named, call: call}, true, "") // the tally counts the calls that disclose nothing
	}
	for _, d := range t.Disclosures {
		t.expect(subject{check: Named}, false, "%s learns %q from %s", d.To, d.Text, d.Message)
	}
	for _, look := range t.Looks {
		for user, shown := range look.Profiles {
			alias := t.Aliases.Of(user)
			// A screen shows the id of a user who has no name.
			sameLabel := cmp.Or(shown.Name, user) == cmp.Or(alias.Name, user)
			t.expect(aboutLeg(Named, look.Leg), sameLabel && shown.Picture == alias.Picture,
				"at %v %s sees %s as %q, not as %q", round(look.At), look.Leg.user(), user, shown, alias)
		}
	}
}

func (t *trial) checkRelay() {
	for _, a := range t.ICEAnswers {
		t.expect(subject{check: Relayed, call: a.Call}, a.RelayOnly,
			"at %v %s may send media on a direct path", round(a.At), a.User)
	}
}

// checkAddress checks that the caller's screen and the events name what was dialed.
func (t *trial) checkAddress(r *Ring) {
	if r.Address == "" || r.Sent == "" {
		return
	}
	s := aboutRing(Addressed, r)
	t.expect(s, r.Screen == r.Address, "%s: the caller's screen shows %q, not the address", s.call, r.Screen)
	for _, e := range t.Events {
		if e.Type == "ended" && e.Invitation == r.Sent {
			t.expect(s, e.Address == r.Address && e.Callee == r.Callee,
				"%s: the event %s has the address %q and the callee %q", s.call, e.ID, e.Address, e.Callee)
		}
	}
}
