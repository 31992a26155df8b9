package rpc

import (
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// This file reads the members of a call from another node's response.

// Others returns the other users of a call.
func Others(c *apipb.Call) (members []*apipb.MemberStatus) {
	if c.GetRoster() == nil {
		state := SeatState(c.GetPeerConnected() || c.GetPeerUnsupported())
		return []*apipb.MemberStatus{{
			User: c.GetPeer(), State: state, Hold: c.GetPeerHold(), Muted: c.GetPeerMuted(), CameraOff: c.GetPeerCameraOff(),
			MicrophoneSilence: c.GetPeerMicrophoneSilence(),
		}}
	}
	for _, m := range c.GetRoster().GetMembers() {
		members = append(members, &apipb.MemberStatus{
			User: m.GetUser(), State: m.GetState(), Hold: m.GetHold(), Muted: m.GetMuted(), CameraOff: m.GetCameraOff(),
			MicrophoneSilence: m.GetMicrophoneSilence(),
		})
	}
	return members
}

// SeatState returns the state of a member who has a seat.
func SeatState(connected bool) clientpb.MemberState {
	if connected {
		return clientpb.MemberState_MEMBER_STATE_CONNECTED
	}
	return clientpb.MemberState_MEMBER_STATE_RECONNECTING
}

// Seated returns a user, followed by the others who have a seat in that user's call.
func Seated(user invitation.User, c *apipb.Call) []invitation.User {
	all := []invitation.User{user}
	for _, m := range Others(c) {
		if invitation.MemberState(m.GetState()).Seated() {
			all = append(all, invitation.User(m.GetUser()))
		}
	}
	return all
}
