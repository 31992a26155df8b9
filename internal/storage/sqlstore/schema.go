package sqlstore

// A migration is one step of the stored format. Its number is its position in the list, from 1 on.
//
// A released migration never changes. A new one only adds tables, indexes, and columns with defaults, because nodes of
// earlier versions keep using the database. If that is impossible, it sets minReader to its own number, and those nodes
// reject the database. Each migration comes with a sample database in testdata.
type migration struct {
	// minReader is how many migrations a node must know to use the database after this one.
	minReader  int
	statements []string
}

// Columns that end in _ms are durations in milliseconds, and those that end in _at are milliseconds since 1970, with 0
// for none. Outcomes, states, codes and reasons have the numbers that they have in the .proto files.
var migrations = []migration{{
	minReader: 1,
	statements: []string{
		`CREATE TABLE ringfleet_migrations (
			number     INTEGER NOT NULL PRIMARY KEY,
			min_reader INTEGER NOT NULL,
			applied_at BIGINT NOT NULL
		)`,

		// The id is a hash of app and token, which are too long for an index.
		`CREATE TABLE ringfleet_registrations (
			id            {key} NOT NULL PRIMARY KEY,
			user_id       {key} NOT NULL,
			device        {key} NOT NULL,
			app           {key} NOT NULL,
			token         TEXT NOT NULL,
			fid           BOOLEAN NOT NULL,
			sandbox       BOOLEAN NOT NULL,
			p256dh        {bytes},
			auth          {bytes},
			registered_at BIGINT NOT NULL,
			last_error    TEXT NOT NULL,
			skip_until_at BIGINT NOT NULL
		)`,
		`CREATE INDEX ringfleet_registrations_user ON ringfleet_registrations (user_id)`,
		`CREATE INDEX ringfleet_registrations_age ON ringfleet_registrations (registered_at)`,

		// A row whose until_at has passed says that do-not-disturb is off. It stays for a day, so that a delayed write of
		// an earlier change loses against it.
		`CREATE TABLE ringfleet_do_not_disturb (
			user_id    {key} NOT NULL PRIMARY KEY,
			until_at   BIGINT NOT NULL,
			response   TEXT NOT NULL,
			changed_ns BIGINT NOT NULL
		)`,

		// A row has an invitation and the call that followed it. Their events arrive in any order, and the row is hidden
		// until the invitation's event has set the outcome. The users are part of the key, because a device can report a
		// call with any id: such a call must not change the row of other users.
		`CREATE TABLE ringfleet_history (
			invitation     {key} NOT NULL,
			caller         {key} NOT NULL,
			callee         {key} NOT NULL,
			ended_at       BIGINT NOT NULL,
			caller_device  TEXT NOT NULL DEFAULT '',
			callee_device  TEXT NOT NULL DEFAULT '',
			channel_id     TEXT NOT NULL DEFAULT '',
			group_key      TEXT NOT NULL DEFAULT '',
			outcome        INTEGER NOT NULL DEFAULT 0,
			local_state    INTEGER NOT NULL DEFAULT 0,
			local_error    INTEGER NOT NULL DEFAULT 0,
			reason         INTEGER NOT NULL DEFAULT 0,
			unanswered     BOOLEAN NOT NULL DEFAULT FALSE,
			sent_at        BIGINT NOT NULL DEFAULT 0,
			ring_ms        BIGINT NOT NULL DEFAULT 0,
			call_ended_at  BIGINT NOT NULL DEFAULT 0,
			call_reason    INTEGER NOT NULL DEFAULT 0,
			call_ended_by  INTEGER NOT NULL DEFAULT 0,
			call_one_sided BOOLEAN NOT NULL DEFAULT FALSE,
			talk_ms        BIGINT NOT NULL DEFAULT 0,
			PRIMARY KEY (invitation, caller, callee)
		)`,
		`CREATE INDEX ringfleet_history_caller ON ringfleet_history (caller, ended_at, invitation)`,
		`CREATE INDEX ringfleet_history_callee ON ringfleet_history (callee, ended_at, invitation)`,
		`CREATE INDEX ringfleet_history_time ON ringfleet_history (ended_at, invitation)`,

		// An erasure keeps writes that were queued before it from bringing a user back. It stores the SHA-256 hash of the
		// user id.
		`CREATE TABLE ringfleet_erasures (
			user_hash {key} NOT NULL PRIMARY KEY,
			erased_at BIGINT NOT NULL
		)`,
		`CREATE INDEX ringfleet_erasures_time ON ringfleet_erasures (erased_at)`,
	},
}, {
	// These objects may exist already. An operator can build the indexes in advance, and the restore of an older dump
	// leaves the tables in place.
	minReader: 1,
	statements: []string{
		`CREATE INDEX IF NOT EXISTS ringfleet_history_unanswered ON ringfleet_history (callee, ended_at, invitation)
			WHERE unanswered`,
		`CREATE INDEX IF NOT EXISTS ringfleet_history_answered
			ON ringfleet_history (callee, callee_device {bytewise}, ended_at) WHERE outcome <> 0 AND NOT unanswered`,

		// The only row is a [Retention].
		`CREATE TABLE IF NOT EXISTS ringfleet_retention (
			id           INTEGER NOT NULL PRIMARY KEY,
			cluster_name TEXT NOT NULL,
			keep_ms      BIGINT NOT NULL,
			shorter_ms   BIGINT NOT NULL,
			shorter_at   BIGINT NOT NULL
		)`,

		// A row hides a user's records up to until_at. It is deleted after the last of those records.
		`CREATE TABLE IF NOT EXISTS ringfleet_unfinished_erasures (
			user_id  {key} NOT NULL PRIMARY KEY,
			until_at BIGINT NOT NULL
		)`,
	},
}, {
	minReader: 1,
	statements: []string{
		`ALTER TABLE ringfleet_history ADD COLUMN caller_name TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN caller_picture TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN callee_name TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN callee_picture TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN video BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_history ADD COLUMN call_estimated BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_history ADD COLUMN call_corrected BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_history ADD COLUMN call_time_limit BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_history ADD COLUMN unconfirmed_ms BIGINT NOT NULL DEFAULT 0`,
		// The values are those of protocol.MediaResult.
		`ALTER TABLE ringfleet_history ADD COLUMN call_media INTEGER NOT NULL DEFAULT 0`,

		// A row is an [Order].
		`CREATE TABLE IF NOT EXISTS ringfleet_orders (
			user_id    {key} NOT NULL,
			device     {key} NOT NULL,
			invitation {key} NOT NULL,
			logged_out BOOLEAN NOT NULL,
			end_text   TEXT NOT NULL,
			ordered_at BIGINT NOT NULL,
			PRIMARY KEY (user_id, device, invitation)
		)`,

		// The user has seen the missed calls that ended up to until_at. The key is the hash of the user id, because an
		// erasure by a node of an earlier version leaves this row behind.
		`CREATE TABLE IF NOT EXISTS ringfleet_seen (
			user_hash {key} NOT NULL PRIMARY KEY,
			until_at  BIGINT NOT NULL
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_seen_time ON ringfleet_seen (until_at)`,
	},
}, {
	minReader: 1,
	statements: []string{
		// These columns are set if the invitation leads into a group call; see groups.go. A user has "begun" the call if
		// it was a call of two with that user at first.
		`ALTER TABLE ringfleet_history ADD COLUMN call_id {key} NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN call_hash {key} NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN caller_began BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_history ADD COLUMN callee_began BOOLEAN NOT NULL DEFAULT FALSE`,
		`CREATE INDEX ringfleet_history_call ON ringfleet_history (call_hash) WHERE call_hash <> ''`,

		// A row is one stay of a user in a group call. It has only hashes of user ids, because an erasure by a node of an
		// earlier version leaves it behind.
		`CREATE TABLE IF NOT EXISTS ringfleet_stays (
			call_id    {key} NOT NULL,
			call_hash  {key} NOT NULL,
			user_hash  {key} NOT NULL,
			stay       BIGINT NOT NULL,
			ended_at   BIGINT NOT NULL,
			talk_ms    BIGINT NOT NULL,
			reason     INTEGER NOT NULL,
			by_backend BOOLEAN NOT NULL,
			was_last   BOOLEAN NOT NULL,
			time_limit BOOLEAN NOT NULL,
			estimated  BOOLEAN NOT NULL,
			PRIMARY KEY (call_id, call_hash, user_hash, stay)
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_stays_user ON ringfleet_stays (user_hash)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_stays_time ON ringfleet_stays (ended_at)`,
	},
}, {
	minReader: 1,
	statements: []string{
		// These columns describe talk_ms of a stay. ringfleet_history has the same details for a call of two.
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} corrected BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} unconfirmed_ms BIGINT NOT NULL DEFAULT 0`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} media INTEGER NOT NULL DEFAULT 0`,
	},
}, {
	minReader: 1,
	statements: []string{
		// The rank of the ended event; 0 in the rows of earlier versions.
		`ALTER TABLE ringfleet_history ADD COLUMN outcome_rank BIGINT NOT NULL DEFAULT 0`,

		// A row is a final event that waits for a receiver; see backlog.go and unsent.go. holder is the process that has the
		// event in memory, or ''.
		`CREATE TABLE IF NOT EXISTS ringfleet_backlog (
			cluster_name {key} NOT NULL,
			sink         {key} NOT NULL,
			event_at     BIGINT NOT NULL,
			hash         BIGINT NOT NULL,
			holder       {key} NOT NULL,
			due_at       BIGINT NOT NULL,
			expires_at   BIGINT NOT NULL,
			users        {key} NOT NULL,
			event        {bytes} NOT NULL,
			PRIMARY KEY (cluster_name, sink, event_at, hash)
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_backlog_due ON ringfleet_backlog (cluster_name, sink, due_at, event_at)`,

		// A row is the event that a call or a stay in progress gets if its end is never reported; see drafts.go. The times
		// in these two tables are by the clock of the database.
		`CREATE TABLE IF NOT EXISTS ringfleet_drafts (
			subject      {key} NOT NULL,
			writer       BIGINT NOT NULL,
			cluster_name {key} NOT NULL,
			run          {key} NOT NULL,
			taken_at     BIGINT NOT NULL,
			closed_at    BIGINT NOT NULL,
			talking      BOOLEAN NOT NULL,
			staying      BOOLEAN NOT NULL,
			users        {key} NOT NULL,
			event        {bytes} NOT NULL,
			PRIMARY KEY (subject, writer)
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_drafts_closed ON ringfleet_drafts (closed_at) WHERE closed_at <> 0`,
		`CREATE TABLE IF NOT EXISTS ringfleet_runs (
			cluster_name {key} NOT NULL,
			run          {key} NOT NULL,
			seen_at      BIGINT NOT NULL,
			PRIMARY KEY (cluster_name, run)
		)`,

		// Time limits and logouts are not in ringfleet_orders, because earlier versions take each row there for a
		// hang-up. An erasure by such a version leaves these rows behind, and Expire then finds them by user_hash.
		`CREATE TABLE IF NOT EXISTS ringfleet_call_limits (
			user_id     {key} NOT NULL,
			call_id     {key} NOT NULL,
			max_talk_ms BIGINT NOT NULL,
			version     BIGINT NOT NULL,
			ordered_at  BIGINT NOT NULL,
			user_hash   {key} NOT NULL,
			PRIMARY KEY (user_id, call_id)
		)`,
		`CREATE TABLE IF NOT EXISTS ringfleet_logouts (
			user_id    {key} NOT NULL,
			device     {key} NOT NULL,
			last_login BIGINT NOT NULL,
			ordered_at BIGINT NOT NULL,
			user_hash  {key} NOT NULL,
			PRIMARY KEY (user_id, device)
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_logouts_time ON ringfleet_logouts (ordered_at)`,
	},
}, {
	minReader: 1,
	statements: []string{
		// quality.go has the encoding.
		`ALTER TABLE ringfleet_history ADD COLUMN caller_quality TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_history ADD COLUMN callee_quality TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} quality TEXT NOT NULL DEFAULT ''`,
	},
}, {
	minReader: 1,
	statements: []string{
		// These columns have protocol.Event.Team and MemberHashes; see revise.go and members.go.
		`ALTER TABLE ringfleet_history ADD COLUMN team BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_history ADD COLUMN members TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} met TEXT NOT NULL DEFAULT ''`,
	},
}, {
	minReader: 1,
	statements: []string{
		// The only row names the deployment that may use the database; see owner.go.
		`CREATE TABLE IF NOT EXISTS ringfleet_owner (
			id           INTEGER NOT NULL PRIMARY KEY,
			deployment   TEXT NOT NULL,
			cluster_name TEXT NOT NULL
		)`,
		// A row has the bounds of a cluster's backlogs; see bounds.go.
		`CREATE TABLE IF NOT EXISTS ringfleet_bounds (
			cluster_name    {key} NOT NULL PRIMARY KEY,
			age_ms          BIGINT NOT NULL,
			lower_age_ms    BIGINT NOT NULL,
			lower_age_at    BIGINT NOT NULL,
			events          BIGINT NOT NULL,
			lower_events    BIGINT NOT NULL,
			lower_events_at BIGINT NOT NULL
		)`,
		// A row names the process that is delivering a backlog; see turns.go.
		`CREATE TABLE IF NOT EXISTS ringfleet_turns (
			cluster_name {key} NOT NULL,
			sink         {key} NOT NULL,
			run          {key} NOT NULL,
			taken_at     BIGINT NOT NULL,
			PRIMARY KEY (cluster_name, sink)
		)`,
		// A row hides calls from one user's devices; see deleted.go.
		`CREATE TABLE IF NOT EXISTS ringfleet_deleted (
			user_hash {key} NOT NULL,
			entry     {key} NOT NULL,
			until_at  BIGINT NOT NULL,
			PRIMARY KEY (user_hash, entry)
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_deleted_time ON ringfleet_deleted (until_at)`,
	},
}, {
	minReader: 1,
	statements: []string{
		// The number of failed deliveries for which the event itself may be the cause; see backlog.go.
		`ALTER TABLE ringfleet_backlog ADD COLUMN {unless present} failures INTEGER NOT NULL DEFAULT 0`,

		// A time with media is NULL if the user's app has reported no media.
		`ALTER TABLE ringfleet_history ADD COLUMN caller_media_ms BIGINT`,
		`ALTER TABLE ringfleet_history ADD COLUMN callee_media_ms BIGINT`,
		`ALTER TABLE ringfleet_history ADD COLUMN call_no_media BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} media_ms BIGINT`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} no_media BOOLEAN NOT NULL DEFAULT FALSE`,
		// The bits of saved.Draft.Hearing.
		`ALTER TABLE ringfleet_drafts ADD COLUMN {unless present} hearing INTEGER NOT NULL DEFAULT 0`,
	},
}, {
	minReader: 1,
	statements: []string{
		// These tables count the calls of a key; see places.go.
		`CREATE TABLE IF NOT EXISTS ringfleet_places (
			key_hash   {key} NOT NULL,
			invitation {key} NOT NULL,
			place      {key} NOT NULL,
			subject    {key} NOT NULL,
			hold_ms    BIGINT NOT NULL,
			checked_at BIGINT NOT NULL,
			expires_at BIGINT NOT NULL,
			PRIMARY KEY (key_hash, invitation)
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_places_place ON ringfleet_places (key_hash, place)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_places_time ON ringfleet_places (expires_at)`,
		`CREATE TABLE IF NOT EXISTS ringfleet_place_keys (
			key_hash   {key} NOT NULL PRIMARY KEY,
			taken      BIGINT NOT NULL,
			counted_at BIGINT NOT NULL,
			taken_at   BIGINT NOT NULL
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_place_keys_time ON ringfleet_place_keys (taken_at)`,
	},
}, {
	minReader: 1,
	statements: []string{
		// session_hash is valid only if session_at equals registered_at, because a node of an earlier version renews a
		// registration without changing these columns.
		`ALTER TABLE ringfleet_registrations ADD COLUMN session_hash TEXT NOT NULL DEFAULT ''`,
		`ALTER TABLE ringfleet_registrations ADD COLUMN session_at BIGINT NOT NULL DEFAULT 0`,
		`ALTER TABLE ringfleet_retention ADD COLUMN {unless present} began_by_default BOOLEAN NOT NULL DEFAULT FALSE`,
	},
}, {
	minReader: 1,
	statements: []string{
		// These columns have the fields Serial and Backing of protocol.Event, and the opposite of its Recovered.
		`ALTER TABLE ringfleet_history ADD COLUMN call_serial BIGINT NOT NULL DEFAULT 0`,
		`ALTER TABLE ringfleet_history ADD COLUMN call_backing INTEGER NOT NULL DEFAULT 0`,
		`ALTER TABLE ringfleet_history ADD COLUMN call_witnessed BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} call_serial BIGINT NOT NULL DEFAULT 0`,
		`ALTER TABLE ringfleet_stays ADD COLUMN {unless present} witnessed BOOLEAN NOT NULL DEFAULT FALSE`,
		`ALTER TABLE ringfleet_drafts ADD COLUMN {unless present} call_serial BIGINT NOT NULL DEFAULT 0`,
	},
}, {
	minReader: 1,
	statements: []string{
		`ALTER TABLE ringfleet_history ADD COLUMN {unless present} tag {key} NOT NULL DEFAULT ''`,
		`CREATE INDEX IF NOT EXISTS ringfleet_history_tag ON ringfleet_history (tag, ended_at, invitation) WHERE tag <> ''`,
	},
}, {
	minReader: 1,
	statements: []string{
		// A row is a [Trace], and hash is a hash of its data. An erasure by a node of an earlier version leaves these rows
		// behind, and Expire then finds them by the hashes of their users.
		`CREATE TABLE IF NOT EXISTS ringfleet_traces (
			made_at     BIGINT NOT NULL,
			hash        BIGINT NOT NULL,
			kind        INTEGER NOT NULL,
			invitation  {key} NOT NULL,
			caller_hash {key} NOT NULL,
			callee_hash {key} NOT NULL,
			data        {bytes} NOT NULL,
			PRIMARY KEY (made_at, hash)
		)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_traces_caller ON ringfleet_traces (caller_hash, kind, made_at)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_traces_callee ON ringfleet_traces (callee_hash, kind, made_at)`,
		`CREATE INDEX IF NOT EXISTS ringfleet_traces_invitation ON ringfleet_traces (invitation)`,
		// A row is an entry of [Gaps].
		`CREATE TABLE IF NOT EXISTS ringfleet_trace_gaps (
			slot     {key} NOT NULL PRIMARY KEY,
			until_at BIGINT NOT NULL
		)`,
	},
}, {
	minReader: 1,
	statements: []string{
		`ALTER TABLE ringfleet_history ADD COLUMN {unless present} address {key} NOT NULL DEFAULT ''`,
		`CREATE INDEX IF NOT EXISTS ringfleet_history_address ON ringfleet_history (address, group_key) WHERE address <> ''`,
	},
}}

// probes name the columns that this version uses. They fail if one is missing.
var probes = []string{
	`SELECT id, ` + registrationColumns + `, session_hash, session_at FROM ringfleet_registrations LIMIT 0`,
	`SELECT ` + doNotDisturbColumns + ` FROM ringfleet_do_not_disturb LIMIT 0`,
	`SELECT ` + historyColumns + `, call_corrected, outcome_rank, call_backing, call_witnessed
		FROM ringfleet_history LIMIT 0`,
	`SELECT ` + orderColumns + ` FROM ringfleet_orders LIMIT 0`,
	`SELECT ` + callLimitColumns + `, user_hash FROM ringfleet_call_limits LIMIT 0`,
	`SELECT ` + logoutColumns + `, user_hash FROM ringfleet_logouts LIMIT 0`,
	`SELECT ` + stayColumns + ` FROM ringfleet_stays LIMIT 0`,
	`SELECT ` + backlogColumns + `, failures FROM ringfleet_backlog LIMIT 0`,
	`SELECT ` + draftColumns + ` FROM ringfleet_drafts LIMIT 0`,
	`SELECT cluster_name, run, seen_at FROM ringfleet_runs LIMIT 0`,
	`SELECT id, deployment, cluster_name FROM ringfleet_owner LIMIT 0`,
	`SELECT cluster_name, ` + boundsColumns + ` FROM ringfleet_bounds LIMIT 0`,
	`SELECT cluster_name, sink, run, taken_at FROM ringfleet_turns LIMIT 0`,
	`SELECT ` + placeColumns + ` FROM ringfleet_places LIMIT 0`,
	`SELECT ` + placeKeyColumns + ` FROM ringfleet_place_keys LIMIT 0`,
	`SELECT ` + traceColumns + ` FROM ringfleet_traces LIMIT 0`,
	`SELECT slot, until_at FROM ringfleet_trace_gaps LIMIT 0`,
	`SELECT user_hash, until_at FROM ringfleet_seen LIMIT 0`,
	`SELECT user_hash, entry, until_at FROM ringfleet_deleted LIMIT 0`,
	`SELECT user_hash, erased_at FROM ringfleet_erasures LIMIT 0`,
	`SELECT id, ` + retentionColumns + ` FROM ringfleet_retention LIMIT 0`,
	`SELECT user_id, until_at FROM ringfleet_unfinished_erasures LIMIT 0`,
}
