package delivery

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/invitation"
)

// encode encodes an event as a [events.Message].
func (c *Settings) encode(e *protocol.Event) events.Encoded { return c.encodeLate(e, 0) }

// encodeLate is encode for an event that has spent a part of its remaining time in the queue.
func (c *Settings) encodeLate(e *protocol.Event, spent time.Duration) events.Encoded {
	subject := e.ID.String()
	m := &events.Message{
		SpecVersion: "1.0", ID: events.ID(e.Kind, e.ID), Source: c.Source, Type: events.Type(e.Kind), Subject: subject,
		Time: encodable(time.UnixMicro(e.At)), DataContentType: "application/json",
		Data: events.Data{
			Invitation: subject, UUID: e.ID.UUID(), CallUUID: e.ID.CallUUID(),
			Caller: string(e.Caller), CallerDevice: string(e.CallerDevice),
			Callee: string(e.Callee), CalleeDevice: string(e.CalleeDevice),
			Group: e.Group, ChannelID: e.ChannelID, Content: e.Content, Response: e.Response,
			Reason: e.Reason.String(), Video: e.Video, Separate: e.Separate, Interrupts: e.Interrupts, Missed: e.Missed,
			CallerName: e.CallerProfile.Name, CallerPicture: e.CallerProfile.Picture,
			CalleeName: e.CalleeProfile.Name, CalleePicture: e.CalleeProfile.Picture, Others: e.Others,
			ReturnReason: string(e.ReturnReason), Tag: e.Tag, Address: string(e.Address),
		},
	}
	d := &m.Data
	d.Rank = Rank(e)
	if e.GroupCall != nil {
		d.CallID = e.GroupCall.ID.String()
	}
	var revision string
	switch e.Kind {
	case invitation.EventClose:
		d.State = e.Remote.String()
	case invitation.EventEnded:
		setOutcome(d, e)
		setDurations(d, e)
		d.Missed = outcomes.MissedEvent(e)
		revision = endedRevision(d)
	case invitation.EventGroupEnded:
		setOutcome(d, e)
		setCallees(d, e.GroupResult)
		revision = groupRevision(d)
	case invitation.EventCallEnded:
		d.RecordID = protocol.RecordID(e.ID, e.Serial).String()
		if e.Serial != 0 {
			m.ID += "." + d.RecordID
		}
		setCallEnd(d, e)
		revision = callRevision(d)
	case invitation.EventMemberJoined, invitation.EventMemberLeft:
		setMember(m, e)
		revision = memberRevision(e)
	default:
		expires := encodable(m.Time.Add(e.Remaining))
		remaining := e.Remaining - spent
		d.RemainingMs, d.ExpiresAt = remaining.Milliseconds(), &expires
		// A call that has ended at once, for example because the callee is busy, must not wake a phone.
		sentWithLinks := e.Kind == invitation.EventSent && c.LinkSent && remaining > 0
		wakes := e.Kind == invitation.EventCalleeOffline || sentWithLinks
		if c.Links != nil && wakes {
			d.ValidURL, d.DeclineURL = c.Links.URL(e.ID, expires), c.Links.DeclineURL(e.ID, expires)
			d.RingingURL = c.Links.RingingURL(e.ID, expires)
		}
	}
	return events.Encoded{ID: m.ID, Type: m.Type, Subject: subject, Body: marshal(m), Revision: revision}
}

func setOutcome(d *events.Data, e *protocol.Event) {
	d.Outcome, d.State, d.Code = e.Outcome.String(), e.Local.String(), e.Code.String()
}

// setDurations sets how long the steps of an invitation took. A duration of 0 stands for a step that did not happen.
func setDurations(d *events.Data, e *protocol.Event) {
	if e.Recovered {
		return
	}
	if e.SetUp != 0 {
		d.SetUpMs = new(e.SetUp.Milliseconds())
	}
	if e.Ring != 0 {
		d.RingMs = new(e.Ring.Milliseconds())
	}
	d.DurationMs = new(e.Total.Milliseconds())
}

// setCallEnd sets how a call ended.
func setCallEnd(d *events.Data, e *protocol.Event) {
	if e.CallEnd == nil {
		return
	}
	d.Reason, d.TalkMs = e.CallEnd.Reason.String(), new(e.CallEnd.Talk.Milliseconds())
	d.Text, d.OneSided = e.CallEnd.Text, e.OneSided
	d.Estimated, d.Correction, d.TimeLimit = e.Estimated, e.Correction, e.CallEnd.TimeLimit
	d.UnconfirmedMs = e.Unconfirmed.Milliseconds()
	d.NoMedia, d.Bills = e.CallEnd.NoMedia, billsOf(e)
	d.CallerMediaMs, d.CalleeMediaMs = optionalMs(e.CallerMediaTime), optionalMs(e.CalleeMediaTime)
	if e.MayBeMadeUp() && e.Recovered { // such an event may lack the serial, so no better one replaces it
		d.TalkMs, d.UnconfirmedMs = new(int64(0)), d.UnconfirmedMs+*d.TalkMs
		d.CallerMediaMs, d.CalleeMediaMs = nil, nil
	}
	d.CallerQuality, d.CalleeQuality = qualityData(e.CallerQuality), qualityData(e.CalleeQuality)
	if e.Media != protocol.MediaResultUnknown {
		d.Media = e.Media.String()
	}
	switch by := e.CallEnd.By; {
	case by != 0 && e.GroupCall != nil:
		d.EndedBy = "member"
	case by == invitation.Caller:
		d.EndedBy = "caller"
	case by == invitation.Callee:
		d.EndedBy = "callee"
	default:
		d.EndedBy = "backend"
	}
}

func optionalMs(d *time.Duration) *int64 {
	if d == nil {
		return nil
	}
	return new(d.Milliseconds())
}

// setCallees sets how a call to several users ended for each of them.
func setCallees(d *events.Data, result *protocol.GroupResult) {
	if result == nil || len(result.Callees) == 0 {
		return
	}
	callees := make([]events.CalleeData, len(result.Callees))
	for i, c := range result.Callees {
		callees[i] = events.CalleeData{
			Invitation: c.ID.String(), Callee: string(c.Callee), CalleeDevice: string(c.CalleeDevice),
			Outcome: c.Outcome.String(), State: c.Local.String(), Code: c.Code.String(), Reason: c.Reason.String(),
			Missed: c.Missed,
		}
	}
	d.Callees = &callees
}

// endedRevision returns the [events.Encoded.Revision] of an ended event. Nodes of all versions must compute the same revision,
// because brokers use it to drop the duplicates that two nodes send.
func endedRevision(d *events.Data) string {
	var b []byte
	for _, text := range []string{d.Outcome, d.State, d.Code, d.Reason, d.CalleeDevice} {
		b = append(append(b, text...), 0)
	}
	return hash(b)
}

// callRevision is endedRevision for a call_ended event. It covers the rank, so that no event hides a better one.
func callRevision(d *events.Data) string {
	return hash(fmt.Appendf(nil, "%s %s %t %t %d", d.Reason, d.EndedBy, d.OneSided, d.Bills != nil, d.Rank))
}

// groupRevision is endedRevision for a group_ended event. It hashes the fields below as they appear in the body, each
// with the comma before it.
func groupRevision(d *events.Data) string {
	callees := d.Callees
	if callees != nil {
		callees = new(slices.Clone(*callees))
		for i := range *callees {
			(*callees)[i].Missed = false // older nodes lack this field
		}
	}
	object := marshal(struct {
		Outcome string               `json:"outcome,omitempty"`
		State   string               `json:"state,omitempty"`
		Code    string               `json:"code,omitempty"`
		Reason  string               `json:"reason,omitempty"`
		Callees *[]events.CalleeData `json:"callees,omitempty"`
	}{d.Outcome, d.State, d.Code, d.Reason, callees})
	object[0] = ','
	return hash(object[:len(object)-1])
}

func hash(b []byte) string {
	h := fnv.New32a()
	_, _ = h.Write(b) // never fails
	return strconv.FormatUint(uint64(h.Sum32()), 16)
}

// encodable returns t in UTC, limited to the years 0 to 9999. encoding/json rejects other years, and the time of an
// event may come from another node.
func encodable(t time.Time) time.Time {
	switch t = t.UTC(); {
	case t.Year() < 0:
		return time.Date(0, time.January, 1, 0, 0, 0, 0, time.UTC)
	case t.Year() > 9999:
		return time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
	}
	return t
}

// marshal is json.Marshal, except that it does not escape <, > and &.
func marshal(v any) []byte {
	var buf bytes.Buffer
	encoder := json.NewEncoder(&buf)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(fmt.Errorf("events: encode: %w", err)) // only a time can fail, and encodable prevents that
	}
	return bytes.TrimSuffix(buf.Bytes(), []byte("\n"))
}
