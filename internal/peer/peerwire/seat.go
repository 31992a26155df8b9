package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// This file encodes the state of a leg.

func legSyncMessage(s *call.Sync) *peerpb.LegSync {
	p := &peerpb.LegSync{
		InvitationId: idBytes(s.ID), Side: peerpb.Side(s.Side), Number: s.Version.Number, Round: s.Version.Round,
		SeenNumber: s.Seen.Number, SeenRound: s.Seen.Round, WantReply: s.WantReply, Permitted: s.Permitted, Gone: s.Gone,
		End: legEndMessage(s.End), Done: s.Done,
	}
	if s.Away {
		p.AwayUs = new(microseconds(s.AwayFor))
	}
	if !s.Gone {
		p.Own, p.Yours, p.Replaces, p.Follows = seatMessage(&s.Own), seatMessage(&s.Yours), s.Replaces, s.Follows
		p.Doubted, p.Observations = s.Doubted, []byte(s.Observations)
		p.LeaseTerm = s.LeaseTerm
		p.NoOrders, p.Inquiry = s.NoOrders, s.Inquiry
		p.VacantUs = microseconds(s.VacantFor)
		p.Serial, p.ChannelId = s.Identity.Serial, s.Identity.ChannelID
		p.Tag, p.TagAskedAgain = s.Identity.Tag, s.TagAskedAgain
		p.Direction = DirectionMessage(s.Direction)
		p.LimitUs, p.LimitVersion = microseconds(s.Limit.MaxTalk), s.Limit.Version
		p.EventGrade, p.EventTalkUs = uint32(s.Event.Grade), microseconds(s.Event.Talk)
	}
	if s.Group != nil {
		setGroupSync(p, s.Group)
	}
	return p
}

func legSyncOf(p *peerpb.LegSync) (*call.Sync, error) {
	s := &call.Sync{
		Version:   call.Version{Number: p.GetNumber(), Round: p.GetRound()},
		Seen:      call.Version{Number: p.GetSeenNumber(), Round: p.GetSeenRound()},
		WantReply: p.GetWantReply(), Permitted: p.GetPermitted(), Gone: p.GetGone(), Away: p.AwayUs != nil,
		AwayFor: duration(p.GetAwayUs()), Done: p.GetDone(),
	}
	var errs [8]error
	s.ID, errs[0] = parseID(p.GetInvitationId())
	s.Side, errs[1] = enum[invitation.Side](p.GetSide(), int(invitation.Callee)+1, "side")
	s.End, errs[2] = legEndOf(p.GetEnd())
	if !s.Gone {
		s.Replaces, s.Follows, s.Event.Talk = p.GetReplaces(), p.GetFollows(), duration(p.GetEventTalkUs())
		s.Doubted, s.Observations = p.GetDoubted(), string(p.GetObservations())
		s.LeaseTerm = p.GetLeaseTerm()
		s.NoOrders, s.Inquiry = p.GetNoOrders(), p.GetInquiry()
		s.VacantFor = duration(p.GetVacantUs())
		s.Identity = ticket.Identity{Serial: p.GetSerial(), ChannelID: p.GetChannelId(), Tag: p.GetTag()}
		s.TagAskedAgain, s.Direction = p.GetTagAskedAgain(), DirectionOf(p.GetDirection())
		s.Limit = call.Limit{MaxTalk: duration(p.GetLimitUs()), Version: p.GetLimitVersion()}
		s.Own, errs[3] = seatOf(p.GetOwn())
		s.Yours, errs[4] = seatOf(p.GetYours())
		s.Event.Grade, errs[5] = code[call.Grade](p.GetEventGrade(), "grade")
		if p.GetGroup() != nil {
			s.Group, errs[7] = groupSyncOf(p)
		}
	}
	if errs[1] == nil && s.Side == 0 || s.Own.LegID == 0 && !s.Gone {
		errs[6] = malformed("a leg without a side or an id")
	}
	return s, errors.Join(errs[:]...)
}

func seatMessage(s *call.Seat) *peerpb.CallSeat {
	p := &peerpb.CallSeat{
		Device: string(s.Device), LegId: s.LegID, Rank: s.Rank, Source: uint32(s.Source), TalkUs: microseconds(s.Talk),
		HeldUs: microseconds(s.Held), Witness: uint32(s.Witness), Media: uint32(s.Media), HeardUs: microseconds(s.Heard),
		Hold: s.Hold, Vacated: uint32(s.Vacated), Stay: s.Stay, Comebacks: s.Comebacks,
		Muted: s.Inputs.Muted, CameraOff: s.Inputs.CameraOff, Microphone: uint32(s.Inputs.Microphone),
		MicrophoneSilence: uint32(s.Inputs.MicrophoneSilence), Quality: wire.EncodeQuality(s.Quality),
		ReportsStop: s.ReportsStop,
	}
	if d := s.Details; d != nil {
		p.Joinable, p.Name, p.Picture, p.Video, p.ChannelId = true, d.Profile.Name, d.Profile.Picture, d.Video, d.ChannelID
		p.Groups = d.Groups
		p.Named, p.RelayOnly = d.Named, d.RelayOnly
	}
	return p
}

func seatOf(p *peerpb.CallSeat) (call.Seat, error) {
	s := call.Seat{Talk: duration(p.GetTalkUs()), Occupant: call.Occupant{
		Device: invitation.Device(p.GetDevice()), LegID: p.GetLegId(), Rank: p.GetRank(), Hold: p.GetHold(),
		Held: duration(p.GetHeldUs()), Heard: duration(p.GetHeardUs()), Stay: p.GetStay(), Comebacks: p.GetComebacks(),
		Inputs:  invitation.Inputs{Muted: p.GetMuted(), CameraOff: p.GetCameraOff()},
		Quality: wire.DecodeQuality(p.GetQuality()), ReportsStop: p.GetReportsStop(),
	}}
	if p.GetJoinable() {
		s.Details = &call.Details{
			Profile: invitation.Profile{Name: p.GetName(), Picture: p.GetPicture()}, Video: p.GetVideo(),
			ChannelID: p.GetChannelId(), Groups: p.GetGroups(), Named: p.GetNamed(), RelayOnly: p.GetRelayOnly(),
		}
	}
	var errs [6]error
	s.Source, errs[0] = code[call.Source](p.GetSource(), "source")
	s.Witness, errs[1] = code[call.Witness](p.GetWitness(), "witness")
	s.Media, errs[2] = code[protocol.Media](p.GetMedia(), "media")
	s.Vacated, errs[3] = code[invitation.CallEndReason](p.GetVacated(), "reason")
	s.Inputs.Microphone, errs[4] = code[invitation.Microphone](p.GetMicrophone(), "microphone")
	s.Inputs.MicrophoneSilence, errs[5] = code[invitation.MicrophoneSilence](p.GetMicrophoneSilence(), "silence")
	return s, errors.Join(errs[:]...)
}
