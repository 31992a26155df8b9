package sqlstore_test

import (
	"database/sql"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

// database is an empty database for one test.
type database struct {
	location string
	server   *testdb.Postgres // nil: SQLite
}

func (d database) open(t testing.TB) *sqlstore.Store {
	t.Helper()
	return testdb.SQL(testdb.Open(t, d.location))
}

// raw returns a connection that does not go through the store.
func (d database) raw(t testing.TB) *sql.DB {
	t.Helper()
	driver, name := "sqlite", d.location+"?_pragma=busy_timeout(10000)"
	if d.server != nil {
		driver, name = "pgx", d.location
	}
	db, err := sql.Open(driver, name)
	must(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func (d database) exec(t testing.TB, statement string) {
	t.Helper()
	db := d.raw(t)
	defer db.Close()
	_, err := db.ExecContext(t.Context(), statement)
	must(t, err)
}

func (d database) count(t testing.TB, table string) (n int) {
	t.Helper()
	db := d.raw(t)
	defer db.Close()
	must(t, db.QueryRowContext(t.Context(), "SELECT count(*) FROM "+table).Scan(&n))
	return n
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

// tests run on both databases.
var tests = []struct {
	name string
	run  func(*testing.T, database)
}{
	{"RegistrationMoves", testRegistrationMoves},
	{"RenamedDevice", testRenamedDevice},
	{"RegistrationLimits", testRegistrationLimits},
	{"LateResults", testLateResults},
	{"ConcurrentRegistrations", testConcurrentRegistrations},
	{"DoNotDisturb", testDoNotDisturb},
	{"HistoryQueries", testHistoryQueries},
	{"HistoryCorrections", testHistoryCorrections},
	{"TalkTime", testTalkTime},
	{"MediaTimes", testMediaTimes},
	{"MediaTimesOfStays", testMediaTimesOfStays},
	{"MediaTimesOfDrafts", testMediaTimesOfDrafts},
	{"GuessedOutcomes", testGuessedOutcomes},
	{"EstimatedCallEnds", testEstimatedCallEnds},
	{"HigherRankWins", testHigherRankWins},
	{"CallsWithOneID", testCallsWithOneID},
	{"CallThatLosesItsSerial", testCallThatLosesItsSerial},
	{"LateEndOfAnErasedUser", testLateEndOfAnErasedUser},
	{"DraftsWithOneID", testDraftsWithOneID},
	{"Orders", testOrders},
	{"LimitsAndLogouts", testLimitsAndLogouts},
	{"GuessedCallEnds", testGuessedCallEnds},
	{"ClaimedCalls", testClaimedCalls},
	{"Seen", testSeen},
	{"Deleted", testDeleted},
	{"FailedTeam", testFailedTeam},
	{"Merged", testMerged},
	{"GroupCall", testGroupCall},
	{"OpenCall", testOpenCall},
	{"Members", testMembers},
	{"ErasingAMember", testErasingAMember},
	{"MissedAfterAll", testMissedAfterAll},
	{"EscalatedTeam", testEscalatedTeam},
	{"ErasedMemberHashes", testErasedMemberHashes},
	{"BacklogLine", testBacklogLine},
	{"BacklogBounds", testBacklogBounds},
	{"ErasedBacklog", testErasedBacklog},
	{"DraftsAdvance", testDraftsAdvance},
	{"DraftsWait", testDraftsWait},
	{"DraftsOfRecordedEnds", testDraftsOfRecordedEnds},
	{"ErasedAndExpiredDrafts", testErasedAndExpiredDrafts},
	{"PlacesOfCalls", testPlacesOfCalls},
	{"PlacesOfCallBacks", testPlacesOfCallBacks},
	{"PlacesAreFreed", testPlacesAreFreed},
	{"UnknownPlaces", testUnknownPlaces},
	{"ConcurrentPlaces", testConcurrentPlaces},
	{"PlacesOfReusedIDs", testPlacesOfReusedIDs},
	{"PlacesOfReusedTeamIDs", testPlacesOfReusedTeamIDs},
	{"PlacesOutlastALongOutage", testPlacesOutlastALongOutage},
	{"PlacesWaitForSaves", testPlacesWaitForSaves},
	{"ExpiredPlaces", testExpiredPlaces},
	{"Erase", testErase},
	{"OrdersOfErasedUser", testOrdersOfErasedUser},
	{"UserPrefix", testUserPrefix},
	{"Horizon", testHorizon},
	{"MissedCandidates", testMissedCandidates},
	{"MissedAmongAnswered", testMissedAmongAnswered},
	{"RepeatsInOneBatch", testRepeatsInOneBatch},
	{"UnfinishedErasure", testUnfinishedErasure},
	{"Retention", testRetention},
	{"FirstRetention", testFirstRetention},
	{"FirstBounds", testFirstBounds},
	{"Owner", testOwner},
	{"FirstOwnerOfAUsedDatabase", testFirstOwnerOfAUsedDatabase},
	{"RaisedAge", testRaisedAge},
	{"RenamedCluster", testRenamedCluster},
	{"StagingCopy", testStagingCopy},
	{"MissedBehindDeleted", testMissedBehindDeleted},
	{"Turns", testTurns},
	{"Expire", testExpire},
	{"NodesStartAtOnce", testNodesStartAtOnce},
	{"AddingMigration", testAddingMigration},
	{"NewerDatabase", testNewerDatabase},
	{"FailedMigration", testFailedMigration},
	{"MissingTable", testMissingTable},
	{"Tags", testTags},
	{"Addresses", testAddresses},
	{"TracesOfACallerAreBounded", testTracesOfACallerAreBounded},
	{"TracesAreErased", testTracesAreErased},
	{"TracesExpire", testTracesExpire},
	{"Samples", testSamples},
	{"KilledWriter", testKilledWriter},
}

func TestSQLite(t *testing.T) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) { test.run(t, newFile(t)) })
	}
}

func newFile(t testing.TB) database {
	return database{location: filepath.Join(t.TempDir(), "store.db")}
}

func TestPostgreSQL(t *testing.T) {
	server := testdb.StartPostgres(t)
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) { test.run(t, database{server.NewURL(t), server}) })
	}
	t.Run("ClockAhead", func(t *testing.T) { testClockAhead(t, database{server.NewURL(t), server}) })
	t.Run("IndependentTeams", func(t *testing.T) { testIndependentTeams(t, database{server.NewURL(t), server}) })
	t.Run("KilledServer", func(t *testing.T) { testKilledServer(t, database{server.NewURL(t), server}) })
}
