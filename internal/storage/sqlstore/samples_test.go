package sqlstore_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// testdata has a database of each format, for SQLite and as a dump of PostgreSQL. Every version must open all of them
// and find all of their rows. The files and the values below never change; a new format adds values of its own.

var writeSamples = flag.Bool("write-samples", false, "write the samples of the newest format, if they are missing")

// sampleTime is in the year 2200, so that no row expires.
func sampleTime(seconds int64) time.Time { return time.UnixMilli(7_258_118_400_123 + seconds*1_000) }

var (
	sampleRegistrations = []push.Registration{
		{
			App: "web", Token: "https://push.example.com/sample", P256DH: bytes.Repeat([]byte{4, 0, 0xff, 0x80, 1}, 13),
			Auth: []byte("0123456789abcdef"), User: "bob", Device: "tab", Registered: sampleTime(3),
		},
		{App: "android", Token: "sample-installation", FID: true, User: "bob", Device: "tablet", Registered: sampleTime(2)},
		{
			App: "ios", Token: "00ff00ff", Sandbox: true, User: "bob", Device: "phone", Registered: sampleTime(1),
			Error: "DeviceTokenNotForTopic", SkipUntil: sampleTime(3600),
		},
	}
	// sampleInSession is in the samples from format 12 on.
	sampleInSession = push.Registration{
		App: "ios", Token: "0a0b", User: "olga", Device: "phone", Session: "5e55", Registered: sampleTime(4),
	}
	sampleOn = sqlstore.DoNotDisturb{
		User: "bob", Until: sampleTime(900), Response: "开会 'til 5", Changed: sampleTime(0).Add(7),
	}
	sampleOff = sqlstore.DoNotDisturb{User: "carol", Changed: sampleTime(9)}

	sampleRecords = []sqlstore.Record{
		{
			ID: invitation.ID{0, 2, 2}, Caller: "bob", CallerDevice: "phone", Callee: "carol", Group: "team", Outcome: 4,
			Local: 6, LocalCode: 1, Reason: 4, Unanswered: true, Ended: sampleTime(200),
		},
		{
			ID: invitation.ID{0, 1, 1}, RecordID: invitation.ID{0, 1, 1},
			Caller: "alice", CallerDevice: "desk", Callee: "bob", CalleeDevice: "phone",
			ChannelID: "房间-7", Outcome: 1, Local: 3, Sent: sampleTime(95), Ring: 4 * time.Second, Ended: sampleTime(100),
			Call: &protocol.CallEnd{Reason: 1, By: 2, Talk: 61_500 * time.Millisecond}, CallEnded: sampleTime(162),
		},
	}
	// sampleNamed is in the samples from format 3 on.
	sampleNamed = sqlstore.Record{
		ID: invitation.ID{0, 4, 4}, Caller: "zoe", Callee: "erin", Outcome: 4, Unanswered: true, Ended: sampleTime(250),
		CallerProfile: invitation.Profile{Name: "Dr. Zoë Müller", Picture: "https://example.com/zoe.png"},
		CalleeProfile: invitation.Profile{Name: "Erin O'Hara", Picture: "https://example.com/erin.png"}, Video: true,
	}
	// sampleLimited and sampleOrder are in the samples from format 3 on.
	sampleLimited = sqlstore.Record{
		ID: invitation.ID{0, 5, 5}, RecordID: invitation.ID{0, 5, 5},
		Caller: "zoe", Callee: "fred", CalleeDevice: "phone", Outcome: 1, Ended: sampleTime(260),
		Call: &protocol.CallEnd{Reason: 1, Talk: 20 * time.Second, TimeLimit: true}, CallEnded: sampleTime(290),
		Estimated: true, Unconfirmed: 10 * time.Second, Media: 3,
	}
	sampleOrder = sqlstore.Order{
		User: "fred", Device: "phone", ID: invitation.ID{0, 5, 5}, LoggedOut: true, Text: "余额", At: sampleTime(290),
	}
	// sampleLimit and sampleLogout are in the samples from format 6 on.
	sampleLimit = sqlstore.CallLimit{
		User: "fred", ID: invitation.ID{0, 5, 5}, MaxTalk: 20 * time.Second, Version: 1 << 42, At: sampleTime(270),
	}
	sampleLogout = sqlstore.Logout{User: "fred", Device: "phone", Through: 1 << 42, At: sampleTime(290)}
	// sampleMeasured is in the samples from format 7 on.
	sampleMeasured = sqlstore.Record{
		ID: invitation.ID{0, 7, 7}, RecordID: invitation.ID{0, 7, 7},
		Caller: "kim", Callee: "lee", CalleeDevice: "phone", Outcome: 1, Ended: sampleTime(261),
		Call: &protocol.CallEnd{Reason: 1, By: 1, Talk: 20 * time.Second}, CallEnded: sampleTime(281),
		CallerQuality: &invitation.Quality{Microphone: 3, Poor: 20 * time.Second},
		CalleeQuality: &invitation.Quality{
			Connect: time.Second, RoundTrip: 80 * time.Millisecond, PacketsReceived: 900, PacketsLost: 100, Relayed: true,
			PeakIncomingLoss: 30, PeakOutgoingLoss: 9, PeakRoundTrip: 700 * time.Millisecond,
		},
	}
	// sampleWithoutMedia is in the samples from format 10 on.
	sampleWithoutMedia = sqlstore.Record{
		ID: invitation.ID{0, 10, 10}, RecordID: invitation.ID{0, 10, 10},
		Caller: "max", Callee: "ned", CalleeDevice: "phone", Outcome: 1, Ended: sampleTime(262),
		Call: &protocol.CallEnd{Reason: 1, Talk: 25 * time.Second, NoMedia: true}, CallEnded: sampleTime(287),
		Media: 2, CallerMediaTime: new(15 * time.Second), CalleeMediaTime: new(time.Duration(0)),
	}
	// sampleEarlyCall has arrived before the event of its invitation.
	sampleEarlyCall = &protocol.Event{
		Kind: invitation.EventCallEnded, ID: invitation.ID{0, 3, 3}, At: sampleTime(330).UnixMicro(), Caller: "alice",
		Callee: "dave", CallEnd: &protocol.CallEnd{Reason: 3, By: 1, Talk: 30 * time.Second}, OneSided: true,
	}
)

func fillSample(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	ctx := t.Context()
	fillGuards(t, s)
	for _, r := range sampleRegistrations {
		must(t, s.PutRegistration(ctx, r))
	}
	must(t, s.PutRegistration(ctx, sampleInSession))
	must(t, s.PutDoNotDisturb(ctx, []sqlstore.DoNotDisturb{sampleOn, sampleOff}))
	must(t, s.MarkSeen(ctx, "erin", sampleNamed.Ended))
	deleted := []sqlstore.Position{sampleRecords[0].Position()}
	must(t, s.MarkDeleted(ctx, "bob", deleted, sampleTime(100))) // from format 9 on
	must(t, s.PutOrders(ctx, []sqlstore.Order{sampleOrder}))
	must(t, s.PutCallLimits(ctx, []sqlstore.CallLimit{sampleLimit}))
	must(t, s.PutLogouts(ctx, []sqlstore.Logout{sampleLogout}))
	for _, r := range append([]sqlstore.Record{sampleNamed, sampleLimited, sampleMeasured, sampleWithoutMedia}, sampleRecords...) {
		add(t, s, &protocol.Event{
			Kind: invitation.EventEnded, ID: r.ID, At: r.Ended.UnixMicro(), Caller: r.Caller, CallerDevice: r.CallerDevice,
			Callee: r.Callee, CalleeDevice: r.CalleeDevice, ChannelID: r.ChannelID, Group: r.Group, Outcome: r.Outcome,
			Local: r.Local, Code: r.LocalCode, Reason: r.Reason, Ring: r.Ring, Total: r.Ended.Sub(r.Sent),
			Recovered: r.Sent.IsZero(), CallerProfile: r.CallerProfile, CalleeProfile: r.CalleeProfile, Video: r.Video,
		}, &protocol.Event{
			Kind: invitation.EventCallEnded, ID: r.ID, At: r.CallEnded.UnixMicro(), Caller: r.Caller, Callee: r.Callee,
			CallEnd: r.Call, Estimated: r.Estimated, Unconfirmed: r.Unconfirmed, Media: r.Media,
			CallerQuality: r.CallerQuality, CalleeQuality: r.CalleeQuality,
			CallerMediaTime: r.CallerMediaTime, CalleeMediaTime: r.CalleeMediaTime,
		})
	}
	add(t, s, sampleEarlyCall)
	takesPlace(t, s, ring("sample"), 1, sampleTime(0))                                      // from format 11 on
	group := &protocol.GroupCall{ID: invitation.ID{0, 6, 6}, Caller: "gina", Callee: "hal"} // from format 4 on
	for _, e := range []*protocol.Event{
		into(group, ended("added", "gina", "ivy", invitation.Accepted, 0)), memberLeft(group, "ivy", 1, 40, true),
	} {
		e.At = sampleTime(350).UnixMicro()
		add(t, s, e)
	}
	corrected := memberLeft(group, "jon", 2, 50, false) // from format 5 on
	corrected.Member.Together = &protocol.Together{Talk: 30 * time.Second, Estimated: true}
	corrected.Correction, corrected.Unconfirmed = true, 5*time.Second
	corrected.Media = protocol.MediaResultNever
	corrected.Member.Quality = sampleMeasured.CalleeQuality                           // from format 7 on
	corrected.Member.MediaTime, corrected.CallEnd.NoMedia = new(20*time.Second), true // from format 10 on
	for _, e := range []*protocol.Event{into(group, ended("late", "gina", "jon", invitation.Accepted, 0)), corrected} {
		e.At = sampleTime(351).UnixMicro()
		add(t, s, e)
	}
	rings, stays := transfer() // from format 8 on
	rings[0].Team = true
	for _, e := range append(rings, stays...) {
		e.At = sampleTime(352).UnixMicro()
		add(t, s, e)
	}
	add(t, s, sampleCallsWithOneID()...)
	fillSampleTag(t, s)
	fillSampleAddress(t, s)
	fillUnsent(t, s)
	fillTraces(t, s)
	_, err := s.EraseUser(ctx, "erased", sampleTime(400))
	must(t, err)
	request(t, s, sampleTime(0), "sample", 30*day)
	request(t, s, sampleTime(0), "sample", 7*day)
}

// sampleCallsWithOneID returns events that are in the samples from format 13 on.
func sampleCallsWithOneID() []*protocol.Event {
	accepted := ended("again", "pia", "quin", invitation.Accepted, 0)
	accepted.At = sampleTime(353).UnixMicro()
	first, second := callEnded(accepted, 40, true), callEnded(accepted, 9, false)
	first.Serial, second.Serial = uint64(sampleTime(352).UnixMilli()), uint64(sampleTime(399).UnixMilli())
	first.Estimated, first.Backing = true, protocol.ByTicket
	return []*protocol.Event{accepted, first, second}
}

func checkSampleSerials(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	same(t, "calls with one id", talks(t, s, "pia"), "=9 again=40~")
	for talk, want := range []string{5: "=9 again=40~", 15: "=9 again=15"} {
		if e := sampleCallsWithOneID()[1]; want != "" {
			add(t, s, &protocol.Event{
				Kind: e.Kind, ID: e.ID, At: e.At, Caller: e.Caller, Callee: e.Callee, Serial: e.Serial,
				CallEnd: &protocol.CallEnd{Talk: time.Duration(talk) * time.Second},
			})
			same(t, "after an exact time", talks(t, s, "pia"), want)
		}
	}
}

// checkSample reads the rows of format 1, and then changes them to see that their keys are still right.
func checkSample(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	ctx := t.Context()
	registrations, err := s.Registrations(ctx, "bob")
	must(t, err)
	same(t, "registrations", registrations, sampleRegistrations)
	records, err := s.History(ctx, sqlstore.Query{User: "bob"})
	must(t, err)
	same(t, "history", records, sampleRecords)

	must(t, s.PutDoNotDisturb(ctx, []sqlstore.DoNotDisturb{
		{User: sampleOff.User, Until: sampleTime(900), Changed: sampleTime(8)},
		{User: "erased", Until: sampleTime(900), Changed: sampleTime(399)},
	}))
	busy, err := s.ListDoNotDisturb(ctx, "", 10)
	must(t, err)
	same(t, "do-not-disturb", busy, []sqlstore.DoNotDisturb{sampleOn})

	add(t, s, &protocol.Event{
		Kind: invitation.EventEnded, ID: sampleEarlyCall.ID, At: sampleTime(300).UnixMicro(), Caller: "alice", Callee: "dave",
		Outcome: invitation.Accepted,
	})
	records, err = s.History(ctx, sqlstore.Query{User: "dave"})
	if err != nil || len(records) != 1 {
		t.Fatalf("the early call: %+v, %v", records, err)
	}
	same(t, "the early call", records[0].Call, sampleEarlyCall.CallEnd)

	moved := sampleRegistrations[0]
	moved.User = "carol"
	must(t, s.PutRegistration(ctx, moved))
	same(t, "after a registration has moved", tokens(t, s, "bob"), "sample-installation 00ff00ff")
}

func checkSampleSession(t *testing.T, d database, s *sqlstore.Store) {
	t.Helper()
	registrations, err := s.Registrations(t.Context(), "olga")
	must(t, err)
	same(t, "a registration with its session", registrations, []push.Registration{sampleInSession})
	d.exec(t, `UPDATE ringfleet_registrations SET registered_at = registered_at + 1 WHERE user_id = 'olga'`)
	registrations, err = s.Registrations(t.Context(), "olga")
	must(t, err)
	same(t, "the session after an earlier version has renewed the registration", registrations[0].Session, "")
}

func checkSampleLimitAndLogout(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	limits, err := s.CallLimits(t.Context(), 10)
	must(t, err)
	logouts, err := s.Logouts(t.Context(), 10)
	must(t, err)
	if len(limits) != 1 || len(logouts) != 1 {
		t.Fatalf("got %+v and %+v, want one limit and one logout", limits, logouts)
	}
	limits[0].At, logouts[0].At = sampleLimit.At, sampleLogout.At // the store returns no time from the future
	same(t, "the limit", limits[0], sampleLimit)
	same(t, "the logout", logouts[0], sampleLogout)
}

func checkSampleQuality(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	records, err := s.History(t.Context(), sqlstore.Query{User: "lee"})
	must(t, err)
	same(t, "a call with its quality", records, []sqlstore.Record{sampleMeasured})
	records, err = s.History(t.Context(), sqlstore.Query{User: "jon"})
	must(t, err)
	same(t, "the quality of a stay", records[0].CalleeQuality, sampleMeasured.CalleeQuality)
}

func checkSampleMediaTimes(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	records, err := s.History(t.Context(), sqlstore.Query{User: "ned"})
	must(t, err)
	same(t, "a call that has lost its media", records, []sqlstore.Record{sampleWithoutMedia})
	records, err = s.History(t.Context(), sqlstore.Query{User: "jon"})
	must(t, err)
	same(t, "the media of a stay", records[0].CalleeMediaTime, new(20*time.Second))
	same(t, "a stay that has lost its media", records[0].Call.NoMedia, true)
}

func (d database) sampleFile(format int) string {
	if d.server != nil {
		return fmt.Sprintf("testdata/%d.postgres.sql", format)
	}
	return fmt.Sprintf("testdata/%d.sqlite", format)
}

// dumpNoise matches the lines of a dump that are not about the tables.
var dumpNoise = regexp.MustCompile(`(?m)^(--.*|\\.*|SET .*|SELECT .*|CREATE SCHEMA .*|)\n`)

// dump returns the tables of PostgreSQL as statements, without the name of their schema.
func (d database) dump(t *testing.T, flags ...string) []byte {
	t.Helper()
	url, schema, _ := strings.Cut(d.location, "&search_path=")
	out, err := d.server.Command("pg_dump", append(flags, "--no-owner", "--column-inserts", "-n", schema, url)...).Output()
	must(t, err)
	return bytes.ReplaceAll(dumpNoise.ReplaceAll(out, nil), []byte(schema+"."), nil)
}

// schema returns the definitions of the tables and indexes.
func (d database) schema(t *testing.T) string {
	t.Helper()
	var text string
	if d.server != nil {
		text = string(d.dump(t, "--schema-only"))
	} else {
		must(t, d.raw(t).QueryRowContext(t.Context(),
			`SELECT group_concat(sql, ';' ORDER BY name) FROM sqlite_master`).Scan(&text))
	}
	return strings.Join(strings.Fields(text), " ")
}

func testSamples(t *testing.T, fresh database) {
	s := fresh.open(t)
	fillSample(t, s)
	must(t, s.Close())
	if _, err := os.Stat(fresh.sampleFile(sqlstore.Format)); err != nil && *writeSamples {
		data, _ := os.ReadFile(fresh.location) // fails for PostgreSQL
		if fresh.server != nil {
			data = fresh.dump(t)
		}
		must(t, os.WriteFile(fresh.sampleFile(sqlstore.Format), data, 0o644))
	}
	for format := 1; format <= sqlstore.Format; format++ {
		data, err := os.ReadFile(fresh.sampleFile(format))
		must(t, err)
		d := newFile(t)
		if fresh.server != nil {
			d = database{fresh.server.NewURL(t), fresh.server}
			d.exec(t, string(data))
		} else {
			must(t, os.WriteFile(d.location, data, 0o600))
		}
		s := d.open(t)
		checkSample(t, s)
		if format >= tracesFormat {
			checkSampleTraces(t, s)
		}
		if format >= 16 {
			checkSampleAddress(t, s)
		}
		if format >= 14 {
			checkSampleTag(t, s)
		}
		if format >= 13 {
			checkSampleSerials(t, s)
		}
		if format >= 12 {
			checkSampleSession(t, d, s)
		}
		if format >= 11 {
			same(t, "a second call with one place", takesPlace(t, s, ring("other"), 1, sampleTime(1)), false)
			same(t, "the call that has the place", takesPlace(t, s, ring("sample"), 1, sampleTime(1)), true)
		}
		if format >= 10 {
			checkSampleMediaTimes(t, s)
		}
		if format >= 9 {
			same(t, "calls after a deletion", len(ownLog(t, s, sqlstore.Query{User: "bob"})), 0)
			checkGuards(t, d)
		}
		if format >= 8 {
			same(t, "members", members(t, s, "patient"), "patient/Pat>desk/Desk Desk Doc")
		}
		if format >= 7 {
			checkSampleQuality(t, s)
		}
		if format >= 6 {
			checkSampleLimitAndLogout(t, s)
		}
		if format >= 4 {
			same(t, "a stay", talks(t, s, "ivy"), "added=40~")
			same(t, "an add", talks(t, s, "gina"), "")
		}
		if format >= 5 {
			records, err := s.History(t.Context(), sqlstore.Query{User: "jon"})
			if err != nil || len(records) != 1 {
				t.Fatalf("a corrected stay: %+v, %v", records, err)
			}
			r := records[0]
			same(t, "a corrected stay", fmt.Sprint(r.Call.Talk, r.Estimated, r.Unconfirmed, r.Media), "30s true 5s never")
		}
		if format >= 3 {
			records, err := s.History(t.Context(), sqlstore.Query{User: "erin"})
			must(t, err)
			same(t, "names", records, []sqlstore.Record{sampleNamed})
			same(t, "seen", seenUntil(t, s, "erin"), sampleNamed.Ended)
			records, err = s.History(t.Context(), sqlstore.Query{User: "fred"})
			must(t, err)
			same(t, "an estimate", records, []sqlstore.Record{sampleLimited})
			orders, err := s.Orders(t.Context(), 10)
			if err != nil || len(orders) != 1 || orders[0].At.After(time.Now()) {
				t.Fatalf("an order from the future: %+v, %v", orders, err)
			}
			orders[0].At = sampleOrder.At
			same(t, "the order", orders[0], sampleOrder)
		}
		if format >= 6 {
			checkUnsent(t, s)
		}
		if format >= 2 {
			same(t, "retention", request(t, s, sampleTime(9), "other", day),
				sqlstore.Retention{Cluster: "sample", Keep: 30 * day, Shorter: 7 * day, ShorterAt: sampleTime(0).Add(day)})
		}
		same(t, fmt.Sprint("a migration was edited: the schema of sample ", format), d.schema(t), fresh.schema(t))
	}
}

// These values are in the samples from format 6 on.
var (
	sampleLine    = saved.Line{Cluster: "sample", Sink: "webhook"}
	sampleWaiting = saved.Event{Key: saved.Key{At: sampleTime(330).UnixMilli(), Hash: -7}, Event: sampleEarlyCall}
)

func fillUnsent(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	must(t, s.Backlog(sampleLine).Add(t.Context(), []saved.Event{sampleWaiting}, "", day))
	must(t, process(s, "a.1").Put(t.Context(), []saved.Draft{draft("kim"), draft("lee")}))
	must(t, process(s, "a.1").Heartbeat(t.Context(), hoursAgo(7)))
}

func checkUnsent(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	page, err := s.Backlog(sampleLine).Due(t.Context(), sampleTime(400), time.Time{}, []string{"a.1"}, 10)
	must(t, err)
	same(t, "the backlog", page, []saved.Event{sampleWaiting})
	add(t, s, callEnd("lee", invitation.CallHungUp, 1))
	same(t, "the drafts", settled(t, s, -100*365*day), "kim=5") // whatever the date is today
}

// fillGuards writes the owner, the bounds and the turn that are in the samples from format 9 on.
func fillGuards(t *testing.T, s *sqlstore.Store) {
	t.Helper()
	s.UseAs(saved.Claim{Owner: saved.Owner{ID: "live", Cluster: "sample"}, Confirmed: "none:owner=sample/live"})
	requestBounds(t, s, sampleTime(0), 500, 3*day)
	requestBounds(t, s, sampleTime(0), 50, day)
	takesTurn(t, s, 0, "a.1")
}

func checkGuards(t *testing.T, d database) {
	t.Helper()
	wantForeign(t, d.openAs(t, "sample", "test", ""))
	s, at := d.openAs(t, "sample", "live", ""), sampleTime(0).Add(day)
	same(t, "bounds", requestBounds(t, s, sampleTime(9), 50, day), saved.GuardedBounds{
		Age:    saved.Limit[time.Duration]{Keep: 3 * day, Lower: day, LowerAt: at},
		Events: saved.Limit[int]{Keep: 500, Lower: 50, LowerAt: at},
	})
	same(t, "the turn", takesTurn(t, s, 9, "b.1", "a.1"), false)
}
