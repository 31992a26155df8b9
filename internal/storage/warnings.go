package storage

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/spool"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// This file tells an operator which setting keeps records out of the history, and where the records are meanwhile.

// suspectSettings returns the settings that can cause an error of the store, or "" if the error looks like an outage.
func suspectSettings(err error) string {
	if errors.Is(err, sqlstore.ErrForeign) {
		return setting.Text("{DeploymentID}, {Cluster.Name} and {Store}")
	}
	var stated interface{ SQLState() string }
	if !errors.As(err, &stated) {
		return ""
	}
	switch stated.SQLState() {
	case "28000", "28P01":
		return setting.Text("the user and the password in {Store}, PGPASSWORD or PGPASSFILE")
	case "3D000":
		return setting.Text("the name of the database in {Store}")
	}
	return ""
}

// Rejection returns a sentence if the store rejects the node because of its settings, and otherwise "". The sentence
// has no values, so anybody may read it.
func (s *Storage) Rejection() string {
	if err := s.failure.Load(); err != nil && suspectSettings(*err) != "" {
		return "the store rejects this node: check " + suspectSettings(*err) + "; the log and /status have the details"
	}
	return ""
}

// whereRecordsWait says what becomes of new records while the store fails. It returns "" without a history.
func (s *Storage) whereRecordsWait() string {
	const inMemory = "New records wait only in memory, so restart the nodes of a cluster one at a time. " +
		"A single node loses them when it stops, because "
	switch {
	case !s.KeepsHistory():
		return ""
	case s.spool == nil:
		return inMemory + setting.Text("{SpoolDir} is not set")
	case s.spool.Status().Failure != nil:
		return inMemory + "the spool fails"
	}
	return "New records wait in the spool in " + s.config.SpoolDir + ", and outlast a restart that keeps that directory"
}

// Warnings returns sentences about records that do not reach the history or never leave it, apart from those in [Status.Error].
func (s *Storage) Warnings() (warnings []string) {
	if s.keepsAll.Load() {
		warnings = append(warnings, "This node deletes no records, because the default retention applies only to a new "+
			setting.Text("history: set {HistoryRetention}."))
	}
	if s.spool == nil {
		return warnings
	}
	status, directory := s.spool.Status(), s.config.SpoolDir
	switch {
	case status.Waiting == 0:
	case s.KeepsHistory():
		warnings = append(warnings, fmt.Sprintf("Events wait in the spool in %s: %d.", directory, status.Waiting))
	default:
		warnings = append(warnings, fmt.Sprintf("Events wait in the spool in %s: %d. %s", directory, status.Waiting,
			setting.Text("To save them, set {Store}, and do not set {HistoryRetention} to {Off}.")))
	}
	if status.Failure != nil && s.KeepsHistory() {
		warnings = append(warnings, setting.Text("The spool ({SpoolDir}) takes no records: %v.", status.Failure))
	}
	for _, file := range status.Stranded {
		warnings = append(warnings, fmt.Sprintf("This node does not take the records in %s, because %v: %s.",
			file.Path, file.Reason, strandedHint(file)))
	}
	return warnings
}

func strandedHint(file spool.Stranded) string {
	if errors.Is(file.Reason, spool.ErrInUse) {
		return "leave the file to that process, or stop it and restart this node"
	}
	if file.Confirmation == "" {
		return "upgrade this node"
	}
	return "leave the file to its node, or delete it; if its records belong in this node's store, add " +
		confirming(file.Confirmation)
}

// logSpool logs what the node has found in the spool at its start.
func (s *Storage) logSpool() {
	if s.spool == nil {
		return
	}
	log, status := s.config.Logger.With("directory", s.config.SpoolDir), s.spool.Status()
	switch {
	case status.Waiting == 0:
	case s.KeepsHistory():
		log.Info("events of an earlier start wait in the spool", "events", status.Waiting)
	default:
		log.Warn("events wait in the spool, but this node keeps no history", "events", status.Waiting,
			"hint", setting.Text("set {Store}, and do not set {HistoryRetention} to {Off}"))
	}
	if status.Failure != nil && s.KeepsHistory() {
		log.Warn("spool unavailable: records wait only in memory while the store fails", "error", status.Failure,
			"hint", setting.Text("set {SpoolDir} to a directory that the node may write to"))
	}
	for _, file := range status.Stranded {
		log.Warn("spool file not taken: its records stay in it", "file", file.Path, "reason", file.Reason,
			"hint", strandedHint(file))
	}
}

// noteNewHistory logs that the store has never had a history. That is the only sign of a mistyped SQLite path, or of
// the name of an empty database. It must run before the node requests its retention.
func (s *Storage) noteNewHistory(ctx context.Context) {
	c := &s.config
	if !s.KeepsHistory() || s.keep.Load() != 0 {
		return
	}
	if cluster, err := c.Store.HistoryCluster(ctx); err == nil && cluster == "" {
		c.Logger.Info("store has no history yet: starting a new one", "store", c.Store.Name(),
			"hint", setting.Text("if this deployment has recorded calls before, correct {Store}"))
	}
}

// confirming returns the setting that confirms a change, with its value.
func confirming(change string) string {
	return setting.Text("{HistoryConfirm} %s", saved.Quote(change))
}
