package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// why explains the latest calls to a user, or one call. when is for setPeriod.
func (c *apiClient) why(ctx context.Context, about, when string) error {
	when = strings.TrimSpace(when)
	found, err := explain.About(about, func(r *apipb.ExplainRequest) (*apipb.ExplainResponse, error) {
		if err := setPeriod(r, when); err != nil {
			return nil, err
		}
		response, err := c.diagnosis.Explain(ctx, connect.NewRequest(r))
		if err != nil {
			return nil, err
		}
		return response.Msg, nil
	})
	return show(c, connect.NewResponse(found), err, func(e *apipb.ExplainResponse) { c.explanation(e, when) })
}

// setPeriod limits a request to a local day, or to the hour around a local time. when may be "".
func setPeriod(r *apipb.ExplainRequest, when string) error {
	if day, err := time.ParseInLocation(time.DateOnly, when, time.Local); err == nil {
		explain.Between(r, day, day.AddDate(0, 0, 1))
	} else if t, err := time.ParseInLocation("2006-01-02 15:04", when, time.Local); err == nil {
		explain.Around(r, t)
	} else if when != "" {
		return fmt.Errorf("the time is %q: want a day like 2027-01-31, or a time like 2027-01-31 14:30", when)
	}
	return nil
}

func (c *apiClient) explanation(e *apipb.ExplainResponse, when string) {
	fmt.Fprintf(c.out, "%s now:\n", printable.Text(e.GetUser().GetUser()))
	for _, finding := range e.GetFindings() {
		fmt.Fprintf(c.out, "  %s\n", printable.Text(finding))
	}
	if devices := e.GetUser().GetDevices(); len(devices) > 0 {
		fmt.Fprintln(c.out)
		c.devices(devices)
	}
	if len(e.GetRegistrations()) > 0 {
		lines := []string{"", "REGISTERED DEVICE\tAPP\tPROVIDER\tSINCE\tREJECTED WITH"}
		for _, r := range e.GetRegistrations() {
			lines = append(lines, fmt.Sprintf("%s\t%s\t%s\t%s\t%s", printable.Text(r.GetDevice()),
				printable.Text(r.GetApp()), r.GetProvider(), clock(r.GetRegisteredTimeMs()), printable.Text(r.GetError())))
		}
		c.table(lines...)
	}
	switch {
	case len(e.GetCalls()) > 0, len(e.GetStoppedCalls()) > 0:
	case when != "":
		fmt.Fprintln(c.out, "\nThere is no record of a call to this user in that period.")
	default:
		fmt.Fprintln(c.out, "\nThere is no record of a call to this user.")
	}
	c.printCalls("", e.GetCalls())
	c.printCalls("Stopped calls to this user:", e.GetStoppedCalls())
	c.printCalls("Answered calls from this user:", e.GetOutgoingCalls())
	c.printCalls("Unanswered calls from this user:", e.GetFailedOutgoingCalls())
	c.printCalls("Stopped calls from this user:", e.GetStoppedOutgoingCalls())
}

func (c *apiClient) printCalls(heading string, calls []*apipb.CallReport) {
	if heading != "" && len(calls) > 0 {
		fmt.Fprintln(c.out, "\n"+heading)
	}
	for _, call := range calls {
		lines := []string{"", call.GetInvitation().GetId() + ": " + printable.Text(call.GetSummary())}
		for _, step := range call.GetSteps() {
			lines = append(lines, "  "+clock(step.GetTimeMs())+"\t"+printable.Text(step.GetText()))
		}
		c.table(lines...)
	}
}

// testPush sends a push to each registration of a user. It fails unless the providers accept all of them.
func (c *apiClient) testPush(ctx context.Context, user string) error {
	r, err := c.pushes.TestPush(ctx, connect.NewRequest(&apipb.TestPushRequest{User: user}))
	err = show(c, r, err, func(m *apipb.TestPushResponse) {
		for _, p := range m.GetPushes() {
			fmt.Fprintln(c.out, printable.Text(explain.Push(p)))
		}
	})
	failed := func(p *apipb.PushRecord) bool { return p.GetResult() != apipb.PushResult_PUSH_RESULT_ACCEPTED }
	switch {
	case err != nil:
		return err
	case len(r.Msg.GetPushes()) == 0:
		return fmt.Errorf("%s has no device that is registered for pushes", user)
	case slices.ContainsFunc(r.Msg.GetPushes(), failed):
		return errors.New("not every push was accepted")
	}
	return nil
}
