package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

var (
	cleanStats = client.Stats{Received: 100, RoundTrip: 40 * time.Millisecond}
	lossyStats = client.Stats{Received: 70, Lost: 30, RoundTrip: 40 * time.Millisecond, Relayed: true}
)

// measure lets both apps report their statistics for 10 s.
func (w *lasting) measure(caller, callee client.Stats) {
	for range 5 {
		w.out.ReportStats("", caller)
		w.in.ReportStats("", callee)
		w.wait(2 * time.Second)
	}
}

func (w *lasting) expectMetric(name string, want int) {
	w.t.Helper()
	if got := metricOfAll(w.t, w.Nodes(), name); got != want {
		w.t.Errorf("%s is %d, want %d", name, got, want)
	}
}

// whySummaries returns what support staff read about the calls to and from a user.
func whySummaries(t *testing.T, node *ringfleet.Node, user invitation.User) (text string) {
	t.Helper()
	var why apipb.ExplainResponse
	must(t, node, "DiagnosisService/Explain", &apipb.ExplainRequest{User: string(user)}, &why)
	for _, call := range append(why.GetCalls(), why.GetOutgoingCalls()...) {
		text += call.GetSummary()
	}
	return text
}

func TestQualityOfACall(t *testing.T) {
	const brokeUp = "to bob broke up: up to 30 % of it was lost or late."
	runLasting(t, "a clean call", nil, func(w *lasting) {
		w.talk(true)
		w.measure(cleanStats, cleanStats)
		w.in.HangUp("")
		w.expectRecord(1, 20*time.Second, false)
		w.expectWhy("a direct path, a round trip of 40ms, 0.0 % of the incoming packets lost.")
		if got := whySummaries(w.t, w.Nodes()[0], "bob"); !strings.HasSuffix(got, "The media connected.") {
			w.t.Errorf("the summary is %q", got)
		}
	})
	runLasting(t, "loss in one direction", nil, func(w *lasting) {
		w.talk(true)
		w.measure(cleanStats, lossyStats)
		w.expectWhy(brokeUp)
		w.out.HangUp("")
		e := w.expectRecord(1, 20*time.Second, false)
		want := events.QualityData{
			ConnectMs: 1, PacketsReceived: 350, PacketsLost: 150, RoundTripMs: 40, Relayed: true, PeakIncomingLoss: 30,
			PoorMs: 6_000,
		}
		if *e.CalleeQuality != want || e.CallerQuality.PacketsReceived != 500 || e.CallerQuality.PoorMs != 0 {
			w.t.Errorf("the event has %+v and %+v", e.CallerQuality, e.CalleeQuality)
		}
		got := whySummaries(w.t, w.Nodes()[0], w.alice.User())
		if !strings.HasSuffix(got, fmt.Sprint("The media connected. The sound from ", w.alice.User(), " ", brokeUp)) {
			w.t.Errorf("the caller's summary is %q", got)
		}
		w.expectMetric(`ringfleet_media_troubles_total{trouble="incoming_loss"}`, 1)
		w.expectMetric(`ringfleet_media_reports_total{path="direct"}`, 1)
		w.expectMetric(`ringfleet_media_loss_ratio_bucket{le="0.2"}`, 1)
	})
	runLasting(t, "unanswered calls do not hide the caller's bad call", nil, func(w *lasting) {
		w.talk(true)
		w.measure(cleanStats, lossyStats)
		w.out.HangUp("")
		for range 12 {
			w.wait(10 * time.Second)
			_, err := w.alice.Call(w.t.Context(), "bob", client.CallOptions{})
			w.must(err)
			(<-w.bob.rings).HangUp("")
		}
		w.wait(10 * time.Second)
		if got := whySummaries(w.t, w.Nodes()[0], w.alice.User()); !strings.Contains(got, brokeUp) {
			w.t.Errorf("the caller's summary is %q", got)
		}
	})
	runLasting(t, "a restart of the app keeps the trouble and the mute", nil, func(w *lasting) {
		w.talk(true)
		w.in.ReportMicrophone(invitation.MicrophoneBlocked)
		w.in.Mute(true)
		w.wait(time.Second)
		w.must(w.bob.Close())
		var err error
		restarted := testnode.Dial(w.t, w.Nodes()[2], client.Options{User: "bob", Device: "phone", Joinable: true})
		w.in, err = restarted.Join(w.t.Context(), w.in.ID())
		w.must(err)
		w.in.ReportMedia(true)
		w.measure(cleanStats, cleanStats)
		w.expectWhy("bob is muted.")
		w.out.HangUp("")
		w.expectRecord(1, 21*time.Second, false)
		w.expectWhy("Nobody heard bob while the microphone was blocked.")
	})
	runLasting(t, "a silent microphone outlasts a restart of all nodes", nil, func(w *lasting) {
		w.talk(true)
		w.in.ReportMicrophoneSilence(invitation.SilenceSystemMuted)
		w.wait(time.Second)
		w.restartAll()
		w.wait(30 * time.Second)
		if got := w.out.Members()[0].Inputs.MicrophoneSilence; got != invitation.SilenceSystemMuted {
			w.t.Errorf("the caller sees %v", got)
		}
		w.expectWhy("The microphone of bob is muted by the system now.")
		w.in.ReportMicrophoneSilence(invitation.SilenceNone)
		w.out.HangUp("")
		w.wait(10 * time.Second)
		w.expectWhy("Nobody heard bob while the system had muted the microphone.")
	})
	runLasting(t, "no signal, and late sound", nil, func(w *lasting) {
		w.talk(true)
		w.in.ReportMicrophoneSilence(invitation.SilenceNoSignal)
		w.measure(cleanStats, client.Stats{Received: 100, Concealed: 30})
		w.out.HangUp("")
		if q := w.expectRecord(1, 20*time.Second, false).CalleeQuality; q.MicrophoneSilence != "no_signal" {
			w.t.Errorf("the event has %+v", q)
		}
		w.expectWhy("Nobody heard bob while the microphone gave no signal.")
		w.expectWhy(brokeUp)
		w.expectMetric(`ringfleet_media_troubles_total{trouble="microphone_no_signal"}`, 1)
	})
	runLasting(t, "a phone that dies with its node", nil, func(w *lasting) {
		w.talk(true)
		w.measure(cleanStats, lossyStats)
		w.Kill("b")
		w.out.ReportMedia(false)
		w.expectEnd(w.out, 2*time.Minute, invitation.CallLost)
		w.wait(5 * time.Second)
		w.expectWhy(brokeUp)
	})
	runLasting(t, "all phones die with all nodes", nil, func(w *lasting) {
		w.talk(true)
		w.wait(2 * time.Minute)
		w.measure(cleanStats, lossyStats)
		w.wait(2 * time.Minute)
		w.alice.reconnectTo("")
		w.bob.reconnectTo("")
		w.restartAll()
		w.wait(40 * time.Minute)
		if got := whySummaries(w.t, w.Nodes()[0], "bob"); !strings.Contains(got, brokeUp) {
			w.t.Errorf("the summary is %q", got)
		}
	})
	runLasting(t, "a lie is cut, and changes no time", nil, func(w *lasting) {
		w.talk(true)
		w.measure(client.Stats{Lost: 1<<32 - 1, OutgoingLoss: 255, RoundTrip: 1000 * time.Hour}, cleanStats)
		w.out.HangUp("")
		if q := w.expectRecord(1, 20*time.Second, false).CallerQuality; q.PeakOutgoingLoss != 100 || q.RoundTripMs != 60_000 {
			w.t.Errorf("the event has %+v", q)
		}
	})
}

func TestQualityOfAGroup(t *testing.T) {
	runMeeting(t, "a silent microphone", func(m *meeting) {
		m.add("ann", "cat", "k", "")
		m.accept("cat")
		m.legs["cat"].ReportMicrophoneSilence(invitation.SilenceNoSignal)
		m.wait(5 * time.Second)
		if got := whySummaries(m.t, m.Nodes()[0], "ben"); !strings.Contains(got, "microphone of cat gives no signal now") {
			m.t.Errorf("the summary is %q", got)
		}
	})
	runMeeting(t, "a guest", func(m *meeting) {
		m.add("ann", "cat", "k", "")
		m.accept("cat")
		cat := m.legs["cat"]
		cat.Mute(true)
		cat.ReportMemberMedia("ben", true)
		for range 3 {
			cat.ReportStats("ben", lossyStats)
		}
		m.legs["ann"].ReportMicrophone(invitation.MicrophoneMissing)
		m.wait(time.Second)
		joined, err := m.restart("cat").Join(m.t.Context(), cat.GroupID())
		m.must(err)
		m.legs["cat"] = joined
		m.wait(time.Second)
		for _, member := range m.legs["ben"].Members() {
			if in := m.legs[member.User].Inputs(); member.Inputs != in || in.Muted != (member.User == "cat") {
				m.t.Errorf("ben sees %+v, whose app has %+v", member, in)
			}
		}
		m.hangUp("cat")
		m.hangUp("ann")
		for user, want := range map[invitation.User]string{
			"cat": "The sound from another member to cat broke up",
			"ben": "Nobody heard ann while the device had no working microphone.",
		} {
			if got := whySummaries(m.t, m.Nodes()[0], user); !strings.Contains(got, want) {
				m.t.Errorf("the summary for %s is %q", user, got)
			}
		}
		m.expectMetric(`ringfleet_media_troubles_total{trouble="microphone_missing"}`, 1)
	})
}
