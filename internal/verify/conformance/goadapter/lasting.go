package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/invitation"
)

// setMedia runs the commands reportMedia and hold.
func (a *app) setMedia(c command) error {
	switch call, ok := a.find(c.Ref).(*client.Call); {
	case !ok:
		return fmt.Errorf("%w: there is no call %q", errCommand, c.Ref)
	case c.Do == "hold":
		call.Hold(c.On)
	case c.User != "":
		call.ReportMemberMedia(invitation.User(c.User), c.On)
	default:
		call.ReportMedia(c.On)
	}
	return nil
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
