package permission

import "github.com/ringfleet/ringfleet/invitation"

// direction has the fields of an answer that say who rings, what the users see, and which way the media takes.
type direction struct {
	address        *invitation.Address
	caller, callee invitation.Profile
	relayOnly      bool
	// mistake says which field has the wrong type, or is "". Such an answer allows no call, because the call could reach
	// another user or reveal a name.
	mistake string
}

// set reads one field. The value null counts as absent.
func (d *direction) set(name string, value any) {
	var valid bool
	want := "a string"
	switch name {
	case "ring":
		d.address, valid = addressOf(value)
		want = "a list of user ids"
	case "relay_only":
		d.relayOnly, valid = value.(bool)
		want = "true or false"
	case "caller_name":
		d.caller.Name, valid = value.(string)
	case "caller_picture":
		d.caller.Picture, valid = value.(string)
	case "callee_name":
		d.callee.Name, valid = value.(string)
	case "callee_picture":
		d.callee.Picture, valid = value.(string)
	}
	if !valid && value != nil {
		d.mistake = "want " + want + " in " + name
	}
}

func addressOf(value any) (address *invitation.Address, valid bool) {
	list, valid := value.([]any)
	if !valid {
		return nil, false
	}
	address = &invitation.Address{}
	for _, item := range list {
		user, valid := item.(string)
		if !valid {
			return nil, false
		}
		address.Ring = append(address.Ring, invitation.User(user))
	}
	return address, true
}

func (d *direction) addTo(decision *invitation.Decision) {
	decision.Address, decision.RelayOnly = d.address, d.relayOnly
	decision.CallerProfile, decision.CalleeProfile = d.caller, d.callee
}
