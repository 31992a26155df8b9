package storage

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func (s *Storage) eraseUser(ctx context.Context, r *apipb.EraseUserRequest) (*apipb.EraseUserResponse, error) {
	user := invitation.User(r.GetUser())
	// Clear the do-not-disturb in memory first, so that the erasure also covers the row that this change writes.
	_, err := s.nodes.Follow(ctx, invitation.ShardOf(user), rpc.SetUserBusy, &apipb.SetUserBusyRequest{User: r.GetUser()})
	if err != nil {
		return nil, err
	}
	out := new(apipb.EraseUserResponse)
	if s.config.Store != nil {
		if out, err = s.eraseInStore(ctx, user); err != nil {
			return nil, s.unavailable(err)
		}
	}
	if s.config.PushStore != nil {
		n, err := s.config.PushStore.DeleteRegistrations(ctx, user, "")
		if err != nil {
			return nil, s.unavailable(err)
		}
		out.Registrations += uint32(n)
	}
	return out, s.eraseInMemories(ctx, r)
}

// eraseInStore takes at most half of the request's time. The rest of a large erasure continues in the background.
func (s *Storage) eraseInStore(ctx context.Context, user invitation.User) (*apipb.EraseUserResponse, error) {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	erased, err := s.config.Store.EraseUser(ctx, user, s.config.WallClock())
	out := &apipb.EraseUserResponse{Records: uint32(erased.Records), Registrations: uint32(erased.Registrations)}
	if errors.Is(err, sqlstore.ErrUnfinished) {
		s.config.Logger.Info("erasure continues in the background", "cause", err)
		s.expireSoon()
		out.Unfinished, err = true, nil
	}
	return out, err
}

// eraseInMemories asks all nodes to forget a user.
func (s *Storage) eraseInMemories(ctx context.Context, r *apipb.EraseUserRequest) error {
	names := s.members()
	errs := make([]error, len(names))
	var asking sync.WaitGroup
	for i, name := range names {
		asking.Go(func() {
			_, err := s.nodes.DoAt(ctx, name, rpc.EraseUserHere, r)
			if err != nil {
				errs[i] = apierror.Unavailable("the node %s did not answer, and may still remember the user: retry", name)
			}
		})
	}
	asking.Wait()
	return cmp.Or(errs...)
}

func (s *Storage) eraseUserHere(_ context.Context, r *apipb.EraseUserRequest) (*apipb.EraseUserResponse, error) {
	s.config.Forget(invitation.User(r.GetUser()))
	if s.spool != nil {
		if err := s.spool.Erase(invitation.User(r.GetUser())); err != nil {
			s.config.Logger.Warn("failed to erase a user from the spool", "error", err)
			return nil, apierror.Unavailable("the node cannot change its spool: retry")
		}
	}
	return new(apipb.EraseUserResponse), nil
}
