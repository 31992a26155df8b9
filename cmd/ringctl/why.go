package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/apiserver/explain"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// why explains the latest calls to a user, or one call.
func (c *apiClient) why(ctx context.Context, about string) error {
	found, err := explain.About(about, func(r *apipb.ExplainRequest) (*apipb.ExplainResponse, error) {
		response, err := c.diagnosis.Explain(ctx, connect.NewRequest(r))
		if err != nil {
			return nil, err
		}
		return response.Msg, nil
	})
	return show(c, connect.NewResponse(found), err, c.explanation)
}

func (c *apiClient) explanation(e *apipb.ExplainResponse) {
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
	if len(e.GetCalls()) == 0 {
		fmt.Fprintln(c.out, "\nThere is no record of a call to this user.")
	}
	c.printCalls(e.GetCalls())
	if len(e.GetOutgoingCalls()) > 0 {
		fmt.Fprintln(c.out, "\nAnswered calls from this user:")
	}
	c.printCalls(e.GetOutgoingCalls())
}

func (c *apiClient) printCalls(calls []*apipb.CallReport) {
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
