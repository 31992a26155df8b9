package apns

import (
	"cmp"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/push"
)

var (
	voipFormat = provider.Format{Limit: 5120, Encode: func(p push.Payload) []byte {
		return provider.Marshal(body{Payload: p})
	}}
	alertFormat = provider.Format{Limit: 4096, Encode: func(p push.Payload) []byte {
		return provider.Marshal(body{APS: alertOf(p), Payload: p})
	}}
)

// body has Apple's dictionary next to the payload's fields.
type body struct {
	APS aps `json:"aps"`
	push.Payload
}

// reactNativeBody encodes a VoIP push for expo-callkit-telecom. That module ends the call in progress if a push lacks
// one of the three ids, so a test push has them too.
func reactNativeBody(p push.Payload) []byte {
	id, caller := cmp.Or(p.Invitation, string(p.Kind)), cmp.Or(string(p.Caller), string(p.Kind))
	return provider.Marshal(map[string]any{"aps": aps{}, "incomingCall": map[string]any{
		"eventId": cmp.Or(p.CallUUID, id), "serverCallId": id, "hasVideo": p.Video, "metadata": p,
		"caller": map[string]string{"id": caller, "displayName": cmp.Or(titleOf(p), caller)},
	}})
}

// titleOf names the caller. As in the SDKs, the title of a transfer begins with the user who waits.
func titleOf(p push.Payload) string {
	caller := cmp.Or(p.CallerName, string(p.Caller))
	if p.Transferred == "" {
		return caller
	}
	return cmp.Or(p.TransferredName, string(p.Transferred)) + " (" + caller + ")"
}

type aps struct {
	Alert             alert  `json:"alert,omitzero"`
	Sound             string `json:"sound,omitempty"`
	Category          string `json:"category,omitempty"`
	MutableContent    int    `json:"mutable-content,omitempty"`
	InterruptionLevel string `json:"interruption-level,omitempty"`
}

// alert names a text in the app's Localizable.strings, because the node does not know the user's language.
type alert struct {
	Key  string   `json:"loc-key"`
	Args []string `json:"loc-args,omitempty"`
}

func alertOf(p push.Payload) aps {
	a := aps{Sound: "default", MutableContent: 1}
	switch {
	case p.Kind == push.Ring:
		a.Alert.Key, a.InterruptionLevel = "RINGFLEET_RING", "time-sensitive"
	case p.Kind == push.Close && p.Missed:
		a.Alert.Key = "RINGFLEET_MISSED"
	case p.Kind == push.Close:
		a.Alert.Key, a.Sound, a.InterruptionLevel = "RINGFLEET_ENDED", "", "passive"
	default:
		a.Alert.Key = "RINGFLEET_TEST"
	}
	a.Category = a.Alert.Key
	if p.Caller != "" {
		a.Alert.Args = []string{titleOf(p)}
	}
	return a
}
