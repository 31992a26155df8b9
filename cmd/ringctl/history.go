package main

import (
	"context"
	"errors"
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

const earlierCalls = "HistoryService/ListHistory has the earlier calls"

// storedHistory is the newest part of a user's history.
type storedHistory struct {
	records []*apipb.HistoryRecord
	more    bool
	err     error // set if the node keeps a history but could not read it
}

// storedHistory reads a user's history. The result is empty if the node keeps no history.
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
	lines := []string{"HISTORY\tPEER\tSTATE\tENDED\tTALK\tMEDIA"}
	for _, r := range h.records {
		i := r.GetInvitation()
		peer := "to " + i.GetCallee()
		if r.GetSide() == clientpb.Side_SIDE_CALLEE {
			peer = "from " + i.GetCaller()
		}
		lines = append(lines, historyLine(r, printable.Text(peer)))
	}
	c.table(lines...)
	if h.more {
		fmt.Fprintln(c.out, earlierCalls)
	}
}

// historyLine returns the row of a record. users has the columns that follow the id.
func historyLine(r *apipb.HistoryRecord, users string) string {
	i, talk := r.GetInvitation(), "-"
	if call := r.GetCall(); call != nil {
		talk = (time.Duration(call.GetTalkMs()) * time.Millisecond).Round(time.Second).String()
		if call.GetEstimated() {
			talk += " (estimate)"
		}
	}
	ended := time.UnixMilli(int64(i.GetEndedTimeMs())).Format(time.DateTime)
	return strings.Join([]string{i.GetId(), users, stateOf(i), ended, talk, mediaTimes(r)}, "\t")
}

// mediaTimes returns the times with media of the caller and the callee, with "-" for a time that is not known.
func mediaTimes(r *apipb.HistoryRecord) string {
	if r.CallerMediaMs == nil && r.CalleeMediaMs == nil {
		return "-"
	}
	text := func(ms *uint32) string {
		if ms == nil {
			return "-"
		}
		return (time.Duration(*ms) * time.Millisecond).Round(time.Second).String()
	}
	return text(r.CallerMediaMs) + "/" + text(r.CalleeMediaMs)
}

// getHistory prints the newest calls of the users with a prefix, or with a tag. It joins pages, because they may be
// short.
func (c *apiClient) getHistory(ctx context.Context, prefix, tag string) error {
	all := &apipb.ListHistoryResponse{UserPrefix: prefix}
	for range maxPages {
		r, err := c.history.ListHistory(ctx, connect.NewRequest(&apipb.ListHistoryRequest{
			UserPrefix: prefix, Tag: tag,
			PageSize: uint32(pageSize - len(all.GetRecords())), PageToken: all.GetNextPageToken(),
		}))
		if err != nil {
			return err
		}
		if r.Msg.GetUserPrefix() != prefix {
			return errors.New("this node cannot list the history by a prefix: upgrade it")
		}
		if records := r.Msg.GetRecords(); tag != "" && len(records) > 0 && records[0].GetInvitation().GetTag() != tag {
			return errors.New("this node cannot list the history by a tag: upgrade it")
		}
		all.Records = append(all.Records, r.Msg.GetRecords()...)
		all.NextPageToken = r.Msg.GetNextPageToken()
		if all.GetNextPageToken() == "" || len(all.GetRecords()) >= pageSize {
			break
		}
	}
	if c.options.output == "json" {
		return c.json(all)
	}
	lines := []string{"HISTORY\tCALLER\tCALLEE\tSTATE\tENDED\tTALK\tMEDIA"}
	for _, r := range all.GetRecords() {
		i := r.GetInvitation()
		lines = append(lines, historyLine(r, printable.Text(i.GetCaller())+"\t"+printable.Text(i.GetCallee())))
	}
	c.table(lines...)
	if all.GetNextPageToken() != "" {
		fmt.Fprintln(c.out, earlierCalls)
	}
	return nil
}
