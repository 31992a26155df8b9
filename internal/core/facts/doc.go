// Package facts has the facts that nodes keep about an invitation, the merging of two copies, and the state that is
// derived from them.
//
// Each fact has one writer, who writes it once. So copies may be sent, lost, duplicated and reordered: [Facts.Merge]
// gives the same result in every order (a state-based CRDT). Only [Facts.State] derives stage and outcome from the
// facts.
//
//	writer                  facts
//	caller's device         Invite, Cancel, Confirmed, CallerEnd
//	each recipient device   Seen, Reply, Busy, Response, End
//	its home                Place, Skipped, Full, HomeReason, Profile
//	the invitation          Decision
//	first to see the stage  Deadlines
//
// [Message] carries facts between nodes. The machines that exchange them are in internal/core/home and cluster/directory;
// design: docs/contributors/adr/0015-homes.md.
//
// [Facts] are values: copies share their slices, and no function changes a slice in place.
package facts
