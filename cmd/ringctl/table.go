package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// table prints lines as a table. Tabs separate the columns.
func (c *apiClient) table(lines ...string) {
	w := tabwriter.NewWriter(c.out, 0, 0, 2, ' ', 0)
	for _, line := range lines {
		fmt.Fprintln(w, line)
	}
	_ = w.Flush()
}

// invitation prints one invitation, one field a line.
func (c *apiClient) invitation(i *apipb.Invitation) {
	lines := []string{
		"ID\t" + i.GetId(),
		"FROM\t" + printable.Text(i.GetCaller()) + " on " + printable.Text(i.GetCallerDevice()),
		"TO\t" + printable.Text(i.GetCallee()) + on(i.GetCalleeDevice()),
		"STATE\t" + stateOf(i),
	}
	yes := map[bool]string{true: "yes"}
	for _, field := range []struct{ name, value string }{
		{"NAME", i.GetCallerName()},
		{"VIDEO", yes[i.GetVideo()]},
		{"MISSED", yes[i.GetMissed()]},
		{"CHANNEL", i.GetChannelId()},
		{"TAG", i.GetTag()},
		{"CONTENT", i.GetContent()},
		{"RESPONSE", i.GetResponse()},
	} {
		if field.value != "" {
			lines = append(lines, field.name+"\t"+printable.Text(field.value))
		}
	}
	if i.GetRemainingMs() > 0 {
		lines = append(lines, "REMAINING\t"+
			(time.Duration(i.GetRemainingMs())*time.Millisecond).Round(time.Second/10).String())
	}
	lines = append(lines, "SENT\t"+clock(i.GetSentTimeMs()), "ENDED\t"+clock(i.GetEndedTimeMs()))
	c.table(lines...)
}

// group prints a call to several users: its state, then each callee.
func (c *apiClient) group(g *apipb.Group, notCalled []*apipb.NotCalled) {
	fmt.Fprintf(c.out, "%s calls a team: %s\n\n", printable.Text(g.GetCaller()),
		strings.TrimPrefix(g.GetLocalState().String(), "LOCAL_INVITATION_STATE_"))
	lines := []string{"CALLEE\tSTATE\tID"}
	for _, i := range g.GetInvitations() {
		lines = append(lines, printable.Text(i.GetCallee())+"\t"+stateOf(i)+"\t"+i.GetId())
	}
	for _, n := range notCalled {
		lines = append(lines, printable.Text(n.GetCallee())+"\tnot called: "+
			strings.TrimPrefix(n.GetError().String(), "INVITATION_API_CALL_ERROR_")+"\t-")
	}
	c.table(lines...)
}

func on(device string) string {
	if device == "" {
		return ""
	}
	return " on " + printable.Text(device)
}

// stateOf returns the state or outcome of an invitation, with its cause.
func stateOf(i *apipb.Invitation) string {
	text := strings.TrimPrefix(i.GetStage().String(), "STAGE_")
	if i.GetStage() == apipb.Stage_STAGE_ENDED {
		text = strings.TrimPrefix(i.GetOutcome().String(), "OUTCOME_")
	}
	if i.GetCalleeOffline() {
		text += ", the callee has no device connected"
	}
	if code := i.GetLocalError(); code != 0 {
		text += " " + strings.TrimPrefix(code.String(), "LOCAL_INVITATION_ERROR_")
	}
	if reason := i.GetReason(); reason != 0 {
		text += " " + strings.TrimPrefix(reason.String(), "REASON_")
	}
	return text
}

// clock formats a time, "-" for 0.
func clock(ms uint64) string {
	if ms == 0 {
		return "-"
	}
	return time.UnixMilli(int64(ms)).Format("2006-01-02 15:04:05.000")
}

func (c *apiClient) user(u *apipb.User, live, outcomes []*apipb.UserInvitation) {
	fmt.Fprintf(c.out, "%s, on node %s: %d outgoing, %d incoming\n\n", printable.Text(u.GetUser()), u.GetNode(),
		u.GetOutgoing(), u.GetIncoming())
	c.devices(u.GetDevices())
	c.busy(u)
	if node := u.GetAgentNode(); node != "" {
		fmt.Fprintf(c.out, "\nnode %s makes a call on behalf of the user\n", node)
	}
	c.list("LIVE", slices.DeleteFunc(live, func(i *apipb.UserInvitation) bool {
		return i.GetInvitation().GetStage() == apipb.Stage_STAGE_ENDED // it is only kept until a device reports
	}))
	c.list("OUTCOME", outcomes)
}

func (c *apiClient) devices(devices []*apipb.Device) {
	lines := []string{"DEVICE\tCONNECTED\tNODE"}
	for _, d := range devices {
		lines = append(lines, fmt.Sprintf("%s\t%v\t%s", printable.Text(d.GetDevice()), d.GetConnected(), d.GetNode()))
	}
	c.table(lines...)
}

// busy prints why calls to a user are refused. It prints nothing if the user takes calls.
func (c *apiClient) busy(u *apipb.User) {
	lines := []string{"BUSY\tREMAINING\tRESPONSE\tCAUSE"}
	add := func(by string, b *apipb.BusyState) {
		left := (time.Duration(b.GetRemainingMs()) * time.Millisecond).Round(time.Second).String()
		if len(b.GetCallIds()) > 0 { // nobody knows when a call will end
			left = "-"
		}
		cause := cmp.Or(strings.Join(b.GetCauses(), ", "), "unknown")
		if ids := b.GetCallIds(); len(ids) > 0 {
			cause += " (" + strings.Join(ids, ", ") + ")"
		}
		lines = append(lines, fmt.Sprintf("%s\t%v\t%s\t%s", by, left, printable.Text(b.GetResponse()), printable.Text(cause)))
	}
	if b := u.GetDoNotDisturb(); b != nil {
		add("do not disturb", b)
	}
	for _, b := range u.GetBusyDevices() {
		add("device "+printable.Text(b.GetDevice()), b)
	}
	if len(lines) > 1 {
		fmt.Fprintln(c.out)
		c.table(lines...)
	}
}

func (c *apiClient) list(title string, of []*apipb.UserInvitation) {
	if len(of) == 0 {
		return
	}
	fmt.Fprintln(c.out)
	lines := []string{title + "\tPEER\tSTATE\tENDED"}
	for _, i := range of {
		peer := "to " + i.GetInvitation().GetCallee()
		if i.GetSide() == clientpb.Side_SIDE_CALLEE {
			peer = "from " + i.GetInvitation().GetCaller()
		}
		lines = append(lines, strings.Join([]string{
			i.GetInvitation().GetId(), printable.Text(peer), stateOf(i.GetInvitation()),
			clock(i.GetInvitation().GetEndedTimeMs()),
		}, "\t"))
	}
	c.table(lines...)
}

// cluster prints the members. nodes has their own answers, in the same order. If nodes is nil, the table has the
// lifecycles of the gossip.
func (c *apiClient) cluster(v *apipb.Cluster, nodes []*apipb.Node) {
	title := "single node " + v.GetNode()
	if v.GetName() != "" {
		title = fmt.Sprintf("cluster %s as %s sees it, epoch %d", v.GetName(), v.GetNode(), v.GetEpoch())
	}
	fmt.Fprintf(c.out, "%s\n\n", title)
	lines := []string{"NODE\tLIFECYCLE\tSHARDS\tCLIENTS\tPEERS\tBUILD"}
	for i, m := range v.GetMembers() {
		state := strings.ToLower(strings.TrimPrefix(m.GetLifecycle().String(), "LIFECYCLE_"))
		if nodes != nil {
			state = stateOfMember(m, nodes[i])
		}
		lines = append(lines, fmt.Sprintf("%s\t%s\t%d\t%s\t%s\t%s", m.GetName(), state, m.GetShards(), m.GetClientAddress(),
			m.GetPeerAddress(), m.GetBuild()))
	}
	if slices.ContainsFunc(v.GetMembers(), func(m *apipb.Member) bool { return m.GetZone() != "" }) {
		lines[0] += "\tZONE"
		for i, m := range v.GetMembers() {
			lines[i+1] += "\t" + m.GetZone()
		}
	}
	c.table(lines...)
}
