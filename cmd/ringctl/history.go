package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// historySize is how many records get user shows.
const historySize = 20

// storedHistory is the newest part of a user's history.
type storedHistory struct {
	records []*apipb.HistoryRecord
	more    bool
	err     error // set if the node keeps a history but could not read it
}

// storedHistory reads a user's history. The result is empty if the node keeps no history, or runs an earlier version.
func (c *apiClient) storedHistory(ctx context.Context, user string) storedHistory {
	r, err := c.history.ListHistory(ctx, connect.NewRequest(&apipb.ListHistoryRequest{User: user, PageSize: historySize}))
	switch code := connect.CodeOf(err); {
	case err == nil:
		return storedHistory{records: r.Msg.GetRecords(), more: r.Msg.GetNextPageToken() != ""}
	case code == connect.CodeFailedPrecondition || code == connect.CodeUnimplemented:
		return storedHistory{}
	}
	return storedHistory{err: err}
}

func (c *apiClient) printHistory(h storedHistory) {
	if h.err != nil {
		text, _ := describeError(h.err)
		fmt.Fprintf(c.out, "\ncannot read the stored history: %s\n", printable.Text(text))
	}
	if len(h.records) == 0 {
		return
	}
	fmt.Fprintln(c.out)
	lines := []string{"HISTORY\tPEER\tSTATE\tENDED\tTALK"}
	for _, r := range h.records {
		i, talk := r.GetInvitation(), "-"
		peer := "to " + i.GetCallee()
		if r.GetSide() == clientpb.Side_SIDE_CALLEE {
			peer = "from " + i.GetCaller()
		}
		if call := r.GetCall(); call != nil {
			talk = (time.Duration(call.GetTalkMs()) * time.Millisecond).Round(time.Second).String()
			if call.GetEstimated() {
				talk += " (estimate)"
			}
		}
		ended := time.UnixMilli(int64(i.GetEndedTimeMs())).Format(time.DateTime)
		lines = append(lines, strings.Join([]string{i.GetId(), printable.Text(peer), stateOf(i), ended, talk}, "\t"))
	}
	c.table(lines...)
	if h.more {
		fmt.Fprintln(c.out, "HistoryService/ListHistory has the earlier calls")
	}
}
