package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/invitation"
)

// silences has the adapter's name for each [invitation.MicrophoneSilence].
var silences = []string{"", "no-signal", "system-muted"}

// setMedia runs the commands that report something about a call's media.
func (a *app) setMedia(c command) error {
	switch call, ok := a.find(c.Ref).(*client.Call); {
	case !ok:
		return fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	case c.Do == "hold":
		call.Hold(c.On)
	case c.Do == "mute":
		call.Mute(c.On)
	case c.Do == "setCameraOff":
		call.SetCameraOff(c.On)
	case c.Do == "reportMicrophone":
		call.ReportMicrophone(invitation.Microphone(slices.Index([]string{"ok", "waiting", "missing", "blocked"}, c.State)))
	case c.Do == "reportMicrophoneSilence":
		call.ReportMicrophoneSilence(invitation.MicrophoneSilence(slices.Index(silences, c.Silence)))
	case c.Do == "reportStats":
		call.ReportStats(invitation.User(c.User), client.Stats{
			Received: c.Received, Lost: c.Lost, OutgoingLoss: c.OutgoingLoss, Relayed: c.Relayed,
			RoundTrip: time.Duration(c.RoundTripMs) * time.Millisecond,
			Concealed: c.Concealed, OutgoingLossRepeated: c.OutgoingLossRepeated,
		})
	case c.User != "":
		call.ReportMemberMedia(invitation.User(c.User), c.On)
	default:
		call.ReportMedia(c.On)
	}
	return nil
}

// relayOnly runs the command iceConfiguration.
func (a *app) relayOnly(ctx context.Context, c command) (bool, error) {
	call, ok := a.find(c.Ref).(*client.Call)
	if !ok {
		return false, fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	}
	configuration, err := call.ICEConfiguration(ctx)
	return configuration.RelayOnly, err
}

// followChanges writes the events changed and peerJoined.
func (a *app) followChanges(call *client.Call, ref string) {
	joins := 0
	call.OnChange(func() {
		for ; joins < call.PeerJoins(); joins++ {
			a.emit(event{Event: "peerJoined", Ref: ref})
		}
		e := event{Event: "changed", Ref: ref, Joinable: call.Joinable(), CanAdd: call.CanAdd()}
		if room := call.Room(); room != nil {
			e.RoomURL, e.RoomToken = room.URL, room.Token
		}
		e.Held, e.PeerHeld = call.Held()
		in := call.Inputs()
		e.Muted, e.CameraOff = in.Muted, in.CameraOff
		e.Microphone = in.Microphone.String()
		e.MicrophoneSilence = silences[in.MicrophoneSilence]
		e.Quality = "good"
		if reason := call.Quality(); reason != client.QualityGood {
			e.Quality, e.QualityReason = "poor", reason.String()
		}
		if media := call.Media(); media != client.MediaUnreported {
			e.Media = media.String()
		}
		if at := call.EndsAt(); !at.IsZero() {
			e.RemainingMs = float64(time.Until(at).Milliseconds())
		}
		a.emit(e)
	})
}

func (a *app) ongoingCalls(ctx context.Context) (list []adapter.Listed, err error) {
	calls, err := a.client.OngoingCalls(ctx)
	for _, c := range calls {
		listed := adapter.Listed{
			ID: c.ID.String(), PeerName: c.PeerProfile.Name, PeerPicture: c.PeerProfile.Picture, Video: c.Video,
			TalkMs: float64(c.Talk.Milliseconds()),
		}
		if c.Roster != nil {
			listed.GroupID, listed.Open = c.Roster.ID.String(), c.Roster.Open
		}
		list = append(list, listed)
	}
	return list, err
}

func (a *app) join(ctx context.Context, c command) error {
	id, err := invitation.ParseID(c.ID)
	if err != nil {
		return fmt.Errorf("%w: %w", invitation.InvalidArgument, err)
	}
	call, err := a.client.Join(ctx, id)
	if err != nil {
		return err
	}
	if _, isNew := a.nameCall(call, c.Ref); isNew {
		a.followCall(call, nil)
	}
	return nil
}
