package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// ErrForeign means that the database belongs to another deployment. The store neither reads nor writes its data, and
// inspects it again after 30 s.
var ErrForeign = errors.New("the database belongs to another deployment, and was left untouched")

// ownerFormat is the first format that has the table ringfleet_owner.
const ownerFormat = 9

// UseAs is for package ringfleet. From now on the store rejects the database of another deployment.
func (s *Store) UseAs(claim saved.Claim) {
	if before := s.claim.Swap(&claim); before == nil || *before != claim {
		s.reset()
	}
}

// HasOwner is for package ringfleet. It reports whether the database belonged to a deployment at the last check.
func (s *Store) HasOwner() bool { return s.hasOwner.Load() }

// checkOwner returns ErrForeign if the database belongs to another deployment. Otherwise it reports whether this
// deployment must be recorded as the owner.
func (s *Store) checkOwner(ctx context.Context, q querier) (take bool, err error) {
	claim := s.claim.Load()
	if claim == nil {
		return false, nil
	}
	var owner saved.Owner
	err = q.QueryRowContext(ctx, `SELECT deployment, cluster_name FROM ringfleet_owner`).Scan(&owner.ID, &owner.Cluster)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return false, asDamage(err)
	}
	s.hasOwner.Store(owner.ID != "")
	confirmation := claim.Owner.TakeoverFrom(owner)
	switch {
	case owner == claim.Owner:
		return false, nil
	case claim.Confirmed.Has(confirmation):
		return true, nil
	case owner.ID == "":
		return s.checkWithoutOwner(ctx, q, claim.Owner)
	}
	return false, foreign("its owner has {DeploymentID} %s and the cluster %s, but this node has %s. "+
		"Correct {Store}, or use the owner's values if this node is part of that deployment. "+
		"To lock the owner out, add {HistoryConfirm} %s",
		owner.ID, owner.Cluster, difference(claim.Owner, owner), saved.Quote(confirmation))
}

// foreign returns [ErrForeign] with an explanation. The format is as for setting.Text.
func foreign(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrForeign, setting.Text(format, args...))
}

// checkWithoutOwner is checkOwner for a database without an owner. A node takes it only if it is unused. Otherwise a
// staging node could lock out a production that has not recorded its id yet.
func (s *Store) checkWithoutOwner(ctx context.Context, q querier, node saved.Owner) (take bool, err error) {
	if unused, err := isUnused(ctx, q); unused || err != nil {
		return unused, err
	}
	var cluster string
	if err := q.QueryRowContext(ctx, historyCluster).Scan(&cluster); err != nil {
		return false, err
	}
	switch {
	case cluster != "" && cluster != node.Cluster:
		return false, foreign("its history belongs to the cluster %s. Correct {Store} or {Cluster.Name}", cluster)
	case s.config.Dialect == SQLite:
		return false, nil // the file is on the node's own machine, so the operator has put it there
	}
	return false, foreign("it is in use, but has no owner. Correct {Store}. "+
		"If it is this deployment's own database, give all nodes the same {DeploymentID}, and add {HistoryConfirm} %s",
		saved.Quote(node.TakeoverFrom(saved.Owner{})))
}

// difference names the settings in which a node differs from the owner.
func difference(node, owner saved.Owner) string {
	var settings []string
	if node.ID != owner.ID {
		settings = append(settings, setting.Text("{DeploymentID} %s", node.ID))
	}
	if node.Cluster != owner.Cluster {
		settings = append(settings, setting.Text("the cluster %s ({Cluster.Name} and {Cluster.Namespace})", node.Cluster))
	}
	return strings.Join(settings, " and ")
}

func isUnused(ctx context.Context, q querier) (unused bool, err error) {
	query := `SELECT TRUE`
	for _, table := range []string{"retention", "history", "registrations", "do_not_disturb", "logouts"} {
		query += ` AND NOT EXISTS (SELECT 1 FROM ringfleet_` + table + `)`
	}
	err = q.QueryRowContext(ctx, query).Scan(&unused)
	return unused, err
}

// settleOwner is like checkOwner, but also records the new owner.
func (s *Store) settleOwner(ctx context.Context) error {
	inspecting, cancel := context.WithTimeout(ctx, inspectTimeout) // renaming a long backlog may take longer
	defer cancel()
	if take, err := s.checkOwner(inspecting, s.config.DB); !take {
		return err
	}
	return s.transact(ctx, func(tx *sql.Tx) error {
		if err := s.config.Dialect.acquire(ctx, tx, retentionLock); err != nil {
			return err
		}
		if take, err := s.checkOwner(ctx, tx); !take {
			return err
		}
		owner := s.claim.Load().Owner
		if err := renameCluster(ctx, tx, owner); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO ringfleet_owner (id, deployment, cluster_name) VALUES (1, $1, $2)
			ON CONFLICT (id) DO UPDATE SET deployment = $1, cluster_name = $2`, owner.ID, owner.Cluster)
		return err
	})
}

// renameCluster moves the recorded owner's rows to the cluster of the next owner, if both have the same id.
func renameCluster(ctx context.Context, tx *sql.Tx, next saved.Owner) error {
	var previous string
	err := tx.QueryRowContext(ctx, `SELECT cluster_name FROM ringfleet_owner WHERE deployment = $1 AND cluster_name <> $2`,
		next.ID, next.Cluster).Scan(&previous)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, statement := range []string{
		// The new name may have been used before. If both names have a row with the same key, the owner's row wins.
		`DELETE FROM ringfleet_backlog WHERE cluster_name = $2
			AND (sink, event_at, hash) IN (SELECT sink, event_at, hash FROM ringfleet_backlog WHERE cluster_name = $1)`,
		`DELETE FROM ringfleet_runs WHERE cluster_name = $2
			AND run IN (SELECT run FROM ringfleet_runs WHERE cluster_name = $1)`,
		`DELETE FROM ringfleet_bounds WHERE cluster_name = $2
			AND EXISTS (SELECT 1 FROM ringfleet_bounds WHERE cluster_name = $1)`,
		`UPDATE ringfleet_backlog SET cluster_name = $2 WHERE cluster_name = $1`,
		`UPDATE ringfleet_drafts SET cluster_name = $2 WHERE cluster_name = $1`,
		`UPDATE ringfleet_runs SET cluster_name = $2 WHERE cluster_name = $1`,
		`UPDATE ringfleet_bounds SET cluster_name = $2 WHERE cluster_name = $1`,
		`UPDATE ringfleet_retention SET cluster_name = $2 WHERE cluster_name = $1`,
	} {
		if _, err := tx.ExecContext(ctx, statement, previous, next.Cluster); err != nil {
			return err
		}
	}
	return nil
}
