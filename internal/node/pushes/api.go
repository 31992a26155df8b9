package pushes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

const (
	// testTimeout is how long a test waits for the providers. It is below the default timeout of the API, so that one
	// silent provider does not hide the answers of the others.
	testTimeout = 8 * time.Second
	listTimeout = 2 * time.Second // for the records of another node
)

// Register registers the handlers of PushService. names returns the names of all nodes. If p is nil, the handlers
// answer that the node has no apps.
func (p *Pushes) Register(remote *rpc.Nodes, names func() []string) {
	rpc.Handle(remote, rpc.PutRegistration, withApps(p, p.put))
	rpc.Handle(remote, rpc.ListRegistrations, withApps(p, p.list))
	rpc.Handle(remote, rpc.DeleteRegistrations, withApps(p, p.delete))
	rpc.Handle(remote, rpc.TestPush, withApps(p, p.test))
	rpc.Handle(remote, rpc.ListPushesHere, p.listPushesHere, rpc.ReadOnly)
	rpc.Handle(remote, rpc.ListPushes,
		func(ctx context.Context, r *apipb.ListPushesRequest) (*apipb.ListPushesResponse, error) {
			all := listPushes(ctx, remote, names(), r)
			all.Enabled = p != nil
			return all, nil
		})
}

// withApps returns do, or a handler that fails if p is nil.
func withApps[In, Out any](
	p *Pushes, do func(context.Context, In) (Out, error),
) func(context.Context, In) (Out, error) {
	if p != nil {
		return do
	}
	return func(context.Context, In) (none Out, err error) {
		return none, apierror.New(connect.CodeFailedPrecondition, "the node sends no pushes: set %s",
			setting.Name("Push.Apps"))
	}
}

// apiError returns the API's error for a store error or a validation error. The store's own text is only in the log.
func apiError(err error) error {
	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok {
		return apierror.Call(invitation.InvalidArgument, "%s", refusal.Text())
	}
	if err != nil {
		return apierror.Unavailable("the database with the push registrations is unavailable: try again")
	}
	return nil
}

func (p *Pushes) put(ctx context.Context, r *apipb.PutRegistrationRequest) (*apipb.PutRegistrationResponse, error) {
	session, err := p.sessionOf(ctx, r)
	if err != nil {
		return nil, err
	}
	row, err := p.register(ctx, push.Registration{
		User: invitation.User(r.GetUser()), Device: invitation.Device(r.GetDevice()), App: r.GetApp(), Token: r.GetToken(),
		FID: r.GetFid(), Sandbox: r.GetSandbox(), P256DH: r.GetP256Dh(), Auth: r.GetAuth(), Session: session,
	})
	if err != nil {
		return nil, apiError(err)
	}
	return &apipb.PutRegistrationResponse{Registration: p.describe(row)}, nil
}

// sessionOf keeps the session of a sleeping device whose token the back end renews.
func (p *Pushes) sessionOf(ctx context.Context, r *apipb.PutRegistrationRequest) (string, error) {
	session, err := p.config.SessionOf(ctx, r)
	if session != "" || err != nil {
		return session, err
	}
	rows, err := p.rows(ctx, r.GetUser())
	for _, row := range rows {
		if string(row.Device) == r.GetDevice() {
			return row.Session, nil
		}
	}
	return "", err
}

func (p *Pushes) list(
	ctx context.Context, r *apipb.ListRegistrationsRequest,
) (*apipb.ListRegistrationsResponse, error) {
	rows, err := p.rows(ctx, r.GetUser())
	out := new(apipb.ListRegistrationsResponse)
	for _, row := range rows {
		out.Registrations = append(out.Registrations, p.describe(row))
	}
	return out, err
}

func (p *Pushes) rows(ctx context.Context, user string) (rows []push.Registration, err error) {
	err = p.callStore(ctx, invitation.User(user), "list", func(ctx context.Context) (err error) {
		rows, err = p.store.Registrations(ctx, invitation.User(user))
		return err
	})
	return rows, apiError(err)
}

func (p *Pushes) describe(row push.Registration) *apipb.Registration {
	out := &apipb.Registration{
		Id: row.ID(), User: string(row.User), Device: string(row.Device), App: row.App, Sandbox: row.Sandbox,
		RegisteredTimeMs: rpc.TimeMs(row.Registered), Error: row.Error,
	}
	if time.Now().Before(row.SkipUntil) {
		out.SkipUntilTimeMs = rpc.TimeMs(row.SkipUntil)
	}
	if a := p.apps[row.App]; a != nil {
		out.Provider, out.Host = string(a.kind), a.provider.Host(row)
	}
	return out
}

func (p *Pushes) delete(
	ctx context.Context, r *apipb.DeleteRegistrationsRequest,
) (*apipb.DeleteRegistrationsResponse, error) {
	user := invitation.User(r.GetUser())
	if r.GetRegistrationId() == "" {
		n, err := p.Forget(ctx, user, invitation.Device(r.GetDevice()))
		return &apipb.DeleteRegistrationsResponse{Deleted: uint32(n)}, err
	}
	out := new(apipb.DeleteRegistrationsResponse)
	err := p.callStore(ctx, user, "unregister", func(ctx context.Context) error {
		deleted, err := p.store.DeleteRegistration(ctx, user, r.GetRegistrationId(), time.Time{})
		if deleted {
			out.Deleted = 1
		}
		return err
	})
	return out, apiError(err)
}

// Forget removes the registrations of a user's device, or of all devices if device is "", and returns their number. The
// error is an API error. If p is nil it does nothing.
func (p *Pushes) Forget(ctx context.Context, user invitation.User, device invitation.Device) (n int, err error) {
	if p == nil {
		return 0, nil
	}
	err = p.callStore(ctx, user, "unregister", func(ctx context.Context) (err error) {
		n, err = p.store.DeleteRegistrations(ctx, user, device)
		return err
	})
	return n, apiError(err)
}

// ForgetFunc is like Forget, for the registrations that match.
func (p *Pushes) ForgetFunc(
	ctx context.Context, user invitation.User, match func(push.Registration) bool,
) (n int, err error) {
	err = p.callStore(ctx, user, "unregister", func(ctx context.Context) error {
		rows, err := p.store.Registrations(ctx, user)
		for _, row := range rows {
			if err == nil && match(row) {
				_, err = p.store.DeleteRegistration(ctx, user, row.ID(), row.Registered)
				n++
			}
		}
		return err
	})
	return n, apiError(err)
}

func (p *Pushes) test(ctx context.Context, r *apipb.TestPushRequest) (*apipb.TestPushResponse, error) {
	rows, err := p.rows(ctx, r.GetUser())
	if err != nil {
		return nil, err
	}
	if id := r.GetRegistrationId(); id != "" {
		if rows = slices.DeleteFunc(rows, func(row push.Registration) bool { return row.ID() != id }); len(rows) == 0 {
			return nil, apierror.Call(invitation.NotFound, "the user has no registration with that id")
		}
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	out := &apipb.TestPushResponse{Pushes: make([]*apipb.PushRecord, len(rows))}
	var group sync.WaitGroup
	for i := range rows {
		group.Go(func() { out.Pushes[i] = p.testOne(ctx, &rows[i]) })
	}
	group.Wait()
	return out, nil
}

// testOne sends a test push, and waits for its record until ctx is done.
func (p *Pushes) testOne(ctx context.Context, row *push.Registration) *apipb.PushRecord {
	s, a, now := subject{kind: push.Test, row: row}, p.apps[row.App], time.Now()
	if a == nil {
		return p.notSent(s, unknownApp)
	}
	done := make(chan *apipb.PushRecord, 1)
	p.submit(&attempt{
		subject: s, app: a, payload: push.Payload{Kind: push.Test, Callee: row.User}, number: 1,
		caused: now, deadline: now.Add(testTimeout), canceled: new(atomic.Bool), done: func(r result) { done <- r.record },
	})
	select {
	case record := <-done:
		return record
	case <-ctx.Done():
	}
	record := p.newRecord(s)
	record.Result, record.Reason, record.Attempt = verdicts[provider.Retry].result, "Timeout", 1
	record.Message = "The provider has not answered yet. Check that the node can reach " + a.provider.Host(*row) + "."
	record.DurationMs = uint32(time.Since(now).Milliseconds())
	return record
}

func (p *Pushes) listPushesHere(_ context.Context, r *apipb.ListPushesRequest) (*apipb.ListPushesResponse, error) {
	if p == nil {
		return new(apipb.ListPushesResponse), nil
	}
	return &apipb.ListPushesResponse{Pushes: p.records.list(r.GetUser(), r.GetInvitationId())}, nil
}

// listPushes collects the records of the nodes with these names.
func listPushes(
	ctx context.Context, remote *rpc.Nodes, names []string, r *apipb.ListPushesRequest,
) *apipb.ListPushesResponse {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	lists, errs := make([][]*apipb.PushRecord, len(names)), make([]error, len(names))
	var group sync.WaitGroup
	for i, name := range names {
		group.Go(func() {
			response, err := remote.DoAt(ctx, name, rpc.ListPushesHere, r)
			found, _ := response.(*apipb.ListPushesResponse)
			lists[i], errs[i] = found.GetPushes(), err
		})
	}
	group.Wait()
	out := &apipb.ListPushesResponse{Pushes: slices.Concat(lists...)}
	for i, err := range errs {
		if err != nil {
			out.UnreachedNodes = append(out.UnreachedNodes, names[i])
		}
	}
	slices.SortStableFunc(out.Pushes, func(a, b *apipb.PushRecord) int {
		return cmp.Compare(a.GetTimeMs(), b.GetTimeMs())
	})
	out.Pushes = latest(out.Pushes)
	return out
}
