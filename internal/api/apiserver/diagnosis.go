package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/api/explain"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

var _ apipbconnect.DiagnosisServiceHandler = diagnosis{}

// diagnosis implements DiagnosisService.
type diagnosis struct{ *Server }

// Explain implements apipbconnect.DiagnosisServiceHandler.
func (s diagnosis) Explain(
	ctx context.Context, r *connect.Request[apipb.ExplainRequest],
) (*connect.Response[apipb.ExplainResponse], error) {
	out, err := explainRequest(ctx, s.config.Backend, r.Msg)
	if err != nil {
		return nil, err
	}
	if s.fromOperator(ctx, r.Header()) {
		addWarnings(ctx, s.config.Backend, out)
	}
	return connect.NewResponse(out), nil
}

// addWarnings adds the warnings of all nodes to the findings.
func addWarnings(ctx context.Context, backend Backend, out *apipb.ExplainResponse) {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	cluster, _ := backend.Cluster()
	warnings := explain.Warnings(cluster.GetMembers(), func(name string) *apipb.Node {
		answer, err := backend.Do(ctx, Target{Node: name}, rpc.GetNode, &apipb.GetNodeRequest{Node: name})
		if err != nil {
			return nil
		}
		found, _ := answer.(*apipb.GetNodeResponse)
		return found.GetNode()
	})
	out.Findings = append(out.Findings, warnings...)
}

// ExplainHandler serves DiagnosisService/Explain to the operators' page. The query parameter "about" is the text of
// [explain.About], and "at" is an optional time for [explain.Around], in milliseconds since 1970.
// The caller checks the token.
func ExplainHandler(backend Backend) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), explainTimeout)
		defer cancel()
		at, _ := strconv.ParseInt(r.FormValue("at"), 10, 64)
		out, err := explain.About(r.FormValue("about"), func(r *apipb.ExplainRequest) (*apipb.ExplainResponse, error) {
			if at > 0 {
				explain.Around(r, time.UnixMilli(at))
			}
			return explainRequest(ctx, backend, r)
		})
		if err != nil {
			status := http.StatusServiceUnavailable
			if connect.CodeOf(err) == connect.CodeInvalidArgument {
				status = http.StatusBadRequest
			}
			http.Error(w, messageOf(err), status)
			return
		}
		addWarnings(ctx, backend, out)
		body, err := protojson.MarshalOptions{EmitUnpopulated: true}.Marshal(out)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(body)
	})
}

const (
	maxReports = 10
	// partTimeout bounds the wait for each part of an explanation, and explainTimeout bounds the total wait.
	partTimeout    = 1500 * time.Millisecond
	explainTimeout = 8 * time.Second
)

// inquiry collects the parts of an explanation. People ask when something is broken, so a part that fails becomes a
// finding, and the other parts are still returned.
type inquiry struct {
	backend      Backend
	id           string // of the invitation that is explained, or ""
	since, until uint64 // as in the request about a user
	missing      []string
	stored       []*apipb.HistoryRecord // all that readHistory has read
	hasHistory   bool                   // the store has answered
}

// ask returns one part of the explanation. It returns nil if the request fails, if the part does not exist, or if the
// node lacks the feature.
func ask[Out any](ctx context.Context, q *inquiry, what string, to Target, method string, r proto.Message) *Out {
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	answer, err := q.backend.Do(ctx, to, method, r)
	if err != nil {
		if code := connect.CodeOf(err); code != connect.CodeFailedPrecondition && code != connect.CodeNotFound {
			q.missing = append(q.missing, fmt.Sprintf("This answer lacks %s: %s.", what, messageOf(err)))
		}
		return nil
	}
	out, _ := any(answer).(*Out)
	return out
}

func messageOf(err error) string {
	if typed, ok := errors.AsType[*connect.Error](apierror.Typed(err)); ok {
		return typed.Message()
	}
	return err.Error()
}

func explainRequest(ctx context.Context, backend Backend, r *apipb.ExplainRequest) (*apipb.ExplainResponse, error) {
	if (r.GetUser() == "") == (r.GetInvitationId() == "") {
		return nil, invalid("user and invitation_id: want one of them")
	}
	if r.GetUntilTimeMs() != 0 && r.GetUntilTimeMs() < r.GetSinceTimeMs() {
		return nil, invalid("until_time_ms: is before since_time_ms")
	}
	q, user := &inquiry{backend: backend, id: r.GetInvitationId()}, r.GetUser()
	var named *apipb.Invitation
	if q.id == "" {
		q.since, q.until = r.GetSinceTimeMs(), r.GetUntilTimeMs()
	} else {
		var err error
		if named, err = q.find(ctx); err == nil {
			user = named.GetCallee()
		} else if user = q.stoppedCallee(ctx); user == "" {
			return nil, err
		}
	}
	owner, err := targetOfUser("user", user)
	if err != nil {
		return nil, err
	}
	here := Target{Here: true}
	state := ask[apipb.GetUserResponse](ctx, q, "the devices", owner, rpc.GetUser, &apipb.GetUserRequest{User: user})
	pushes := ask[apipb.ListPushesResponse](ctx, q, "the pushes", here, rpc.ListPushes,
		&apipb.ListPushesRequest{User: user, InvitationId: q.id})
	if nodes := pushes.GetUnreachedNodes(); len(nodes) > 0 {
		q.missing = append(q.missing, "This answer lacks the pushes of these nodes: "+strings.Join(nodes, ", ")+".")
	}
	registered := ask[apipb.ListRegistrationsResponse](ctx, q, "the registrations", here, rpc.ListRegistrations,
		&apipb.ListRegistrationsRequest{User: user})

	out := &apipb.ExplainResponse{
		User: cmp.Or(state.GetUser(), &apipb.User{User: user}), Registrations: registered.GetRegistrations(),
	}
	if state != nil && pushes != nil && (registered != nil || !pushes.GetEnabled()) {
		out.Findings = explain.Findings(out.User, out.Registrations, pushes.GetEnabled(), time.Now())
	}
	if onlyStopped := q.id != "" && named == nil; !onlyStopped {
		out.Calls = q.reports(ctx, q.callsTo(ctx, owner, user, named, pushes.GetPushes()), pushes.GetPushes())
	}
	q.addBusyCauses(ctx, owner, user, out.GetCalls())
	if q.id == "" && q.hasHistory {
		out.OutgoingCalls, out.FailedOutgoingCalls = q.callsFrom(ctx, user)
	}
	q.addTalk(ctx, owner, user, slices.Concat(out.GetCalls(), out.GetOutgoingCalls()))
	q.addAttempts(ctx, user, out)
	out.Findings = slices.Concat(out.Findings, explain.WrongSettings(pushes.GetPushes()), q.missing)
	return out, nil
}

// find returns the invitation with q.id, from the nodes' memory or else from the history.
func (q *inquiry) find(ctx context.Context) (*apipb.Invitation, error) {
	to, err := targetOfInvitation(&q.id)
	if err != nil {
		return nil, err
	}
	answer, err := q.backend.Do(ctx, to, rpc.GetInvitation, &apipb.GetInvitationRequest{InvitationId: q.id})
	if err == nil {
		found, _ := answer.(*apipb.GetInvitationResponse)
		return found.GetInvitation(), nil
	}
	for _, i := range q.readHistory(ctx, "", 0, rpc.MaxPage) {
		if i.GetOutcome() != apipb.Outcome_OUTCOME_UNSPECIFIED && i.GetCallee() != "" { // neither made up nor erased
			return i, nil
		}
	}
	if len(q.missing) > 0 {
		return nil, apierror.Unavailable("%s", q.missing[0])
	}
	return nil, err
}

// limit returns the length of each list of calls.
func (q *inquiry) limit() int {
	if q.since != 0 || q.until != 0 {
		return rpc.MaxPage
	}
	return maxReports
}

// inPeriod reports whether an invitation has ended between q.since and q.until. A live invitation counts as ending now.
func (q *inquiry) inPeriod(i *apipb.Invitation) bool {
	ended := cmp.Or(i.GetEndedTimeMs(), rpc.TimeMs(time.Now()))
	return ended >= q.since && ended < cmp.Or(q.until, math.MaxUint64)
}

// callsTo returns the latest invitations to a user, or only the named one. The same invitation may be found among the
// live invitations, among the outcomes and in the history. The outcomes have the most details, so they take precedence.
func (q *inquiry) callsTo(
	ctx context.Context, owner Target, user string, named *apipb.Invitation, pushes []*apipb.PushRecord,
) []*apipb.Invitation {
	var calls []*apipb.Invitation
	known := func(id string) bool {
		return slices.ContainsFunc(calls, func(i *apipb.Invitation) bool { return i.GetId() == id })
	}
	add := func(i *apipb.Invitation) {
		wanted := named == nil || named.GetId() == i.GetId()
		if wanted && !known(i.GetId()) && i.GetCallee() == user && q.inPeriod(i) {
			calls = append(calls, i)
		}
	}
	ended := ask[apipb.ListUserOutcomesResponse](ctx, q, "the recent calls", owner, rpc.ListUserOutcomes,
		&apipb.ListUserOutcomesRequest{User: user, PageSize: rpc.MaxPage})
	for _, o := range ended.GetOutcomes() {
		add(o.GetInvitation())
	}
	if named != nil {
		add(named)
		if named.GetOutcome() == apipb.Outcome_OUTCOME_ACCEPTED {
			q.readHistory(ctx, user, clientpb.Side_SIDE_CALLEE, rpc.MaxPage)
		}
		return calls
	}
	live := ask[apipb.ListUserInvitationsResponse](ctx, q, "the live calls", owner, rpc.ListUserInvitations,
		&apipb.ListUserInvitationsRequest{User: user, PageSize: rpc.MaxPage})
	for _, i := range live.GetInvitations() {
		add(i.GetInvitation())
	}
	// If the user is offline, no home has the live invitation, but the latest push names it.
	for _, p := range slices.Backward(pushes) {
		id := p.GetInvitationId()
		to, err := targetOfInvitation(&id)
		if err != nil || known(id) {
			continue
		}
		add(ask[apipb.GetInvitationResponse](ctx, q, "the call of the latest push", to, rpc.GetInvitation,
			&apipb.GetInvitationRequest{InvitationId: id}).GetInvitation())
		break
	}
	for _, i := range q.readHistory(ctx, user, clientpb.Side_SIDE_CALLEE, uint32(q.limit())) {
		add(i)
	}
	end := func(i *apipb.Invitation) uint64 { return cmp.Or(i.GetEndedTimeMs(), math.MaxUint64) } // live calls come first
	slices.SortStableFunc(calls, func(a, b *apipb.Invitation) int { return cmp.Compare(end(b), end(a)) })
	return calls[:min(len(calls), q.limit())]
}

// callsFrom explains the user's own latest answered and unanswered calls, because a complaint may come from either
// side. It reads a whole page, because one call to a team leaves many unanswered invitations.
func (q *inquiry) callsFrom(ctx context.Context, user string) ([]*apipb.CallReport, []*apipb.CallReport) {
	var answered, failed []*apipb.Invitation
	for _, i := range q.readHistory(ctx, user, clientpb.Side_SIDE_CALLER, rpc.MaxPage) {
		list := &failed
		if i.GetOutcome() == apipb.Outcome_OUTCOME_ACCEPTED {
			list = &answered
		}
		if len(*list) < q.limit() && i.GetReason() != clientpb.Reason_REASON_ANSWERED_ELSEWHERE {
			*list = append(*list, i)
		}
	}
	reports := q.reports(ctx, slices.Concat(answered, failed), nil)
	return slices.Clip(reports[:len(answered)]), reports[len(answered):]
}

// readHistory returns the latest stored invitations in which a user has this side.
func (q *inquiry) readHistory(
	ctx context.Context, user string, side clientpb.Side, limit uint32,
) (calls []*apipb.Invitation) {
	page := ask[apipb.ListHistoryResponse](ctx, q, "the stored calls", Target{Here: true}, rpc.ListHistory,
		&apipb.ListHistoryRequest{
			User: user, PageSize: limit, Side: side, InvitationId: q.id, SinceTimeMs: q.since, UntilTimeMs: q.until,
		})
	if page.GetNextPageToken() != "" && q.limit() > maxReports {
		q.missing = append(q.missing, "This answer lacks the earlier calls of the period: ask about a shorter period.")
	}
	q.hasHistory = page != nil
	q.stored = append(q.stored, page.GetRecords()...)
	for _, r := range page.GetRecords() {
		i := r.GetInvitation()
		if ring := uint64(r.GetRingMs()); ring != 0 && i.GetRangTimeMs() == 0 && i.GetEndedTimeMs() > ring {
			i.RangTimeMs = i.GetEndedTimeMs() - ring // exact, unless the handshake after an accept took long
		}
		calls = append(calls, i)
	}
	return calls
}

// addBusyCauses looks for the calls that the user was in when invitations were refused as busy. It reads the history
// only for the latest of these invitations, because each needs a query.
func (q *inquiry) addBusyCauses(ctx context.Context, owner Target, user string, reports []*apipb.CallReport) {
	var records []*apipb.HistoryRecord
	var ongoing *apipb.ListUserCallsResponse
	refused := 0
	for _, r := range reports {
		if r.GetInvitation().GetReason() != clientpb.Reason_REASON_CALLEE_BUSY {
			continue
		}
		if refused++; refused == 1 {
			ongoing = ask[apipb.ListUserCallsResponse](ctx, q, "the call that made the user busy", owner, rpc.ListUserCalls,
				&apipb.ListUserCallsRequest{User: user})
		}
		if refused <= maxReports && len(q.missing) == 0 {
			page := ask[apipb.ListHistoryResponse](ctx, q, "the earlier calls", Target{Here: true}, rpc.ListHistory,
				&apipb.ListHistoryRequest{User: user, PageSize: rpc.MaxPage, UntilTimeMs: r.GetInvitation().GetEndedTimeMs() + 1})
			records = append(records, page.GetRecords()...)
		}
		explain.AddBusyCause(r, records, ongoing.GetCalls(), time.Now())
	}
}

// addTalk adds what followed the accept to the reports.
func (q *inquiry) addTalk(ctx context.Context, owner Target, user string, reports []*apipb.CallReport) {
	open := map[string]*apipb.CallReport{}
	for _, r := range reports {
		if i := r.GetInvitation(); i.GetOutcome() == apipb.Outcome_OUTCOME_ACCEPTED {
			open[i.GetId()] = r
		}
	}
	for _, record := range slices.Backward(q.stored) { // the user's own records have that user's part of a group call
		if id := record.GetInvitation().GetId(); open[id] != nil && record.GetCall() != nil {
			explain.AddEnded(open[id], record)
			delete(open, id)
		}
	}
	if len(open) == 0 {
		return
	}
	for _, c := range ask[apipb.ListUserCallsResponse](ctx, q, "the calls in progress", owner, rpc.ListUserCalls,
		&apipb.ListUserCallsRequest{User: user}).GetCalls() {
		if id := c.GetInvitationId(); open[id] != nil {
			explain.AddOngoing(open[id], user, c)
			delete(open, id)
		}
	}
}
