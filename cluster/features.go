package cluster

// Features is a set of additions to the peer protocol, one bit each. Each member announces its set, so that a release
// can share a cluster with the previous release: a node sends a member only the messages that the member understands.
// A node refuses a member that lacks a feature of the previous release (docs/upgrading.md).
type Features uint64

// The features. The bits are part of the peer protocol: add a new feature directly above endOfFeatures, and never
// reorder or remove one.
const (
	// FeatureAnnounce says that the member announces its features. Every member that has a feature has this one.
	FeatureAnnounce Features = 1 << iota
	// FeaturePing says that the member answers a Ping of the gossip with a Pong.
	FeaturePing
	// FeatureReplicas says that the member receives busy users, outcomes and copies of events as versioned batches.
	FeatureReplicas
	// FeatureResumeCalls says that the member keeps copies of the calls that the API makes, and resumes them when it
	// becomes the owner of their caller.
	FeatureResumeCalls
	// FeatureLocations says that the member tells the owner of an invitation's shard when it has the invitation. A
	// member without the API and without links in events does not announce it.
	FeatureLocations
	// FeatureCalls says that the member relays the legs of calls, and messages between devices.
	FeatureCalls
	// FeatureSeats says that the member knows the seats of calls: media, time limits, joins and the back end's orders.
	FeatureSeats
	// FeatureGroups says that the member knows calls with more than two seats.
	FeatureGroups
	// FeatureClaims says that the member's group calls claim their ids, and that its directory keeps such claims.
	FeatureClaims
	// FeatureDrafts says that the member saves its calls in progress and its overdue events. It needs a history.
	FeatureDrafts
	// FeatureLimitOrders says that the member's calls accept a time limit from the directory.
	FeatureLimitOrders
	// FeatureAdds says that the member sends the invitations for the adds of devices, and ends a call for everybody.
	FeatureAdds
	// FeatureMarks says that the member echoes marks, which show how far it is behind and whether its homes have
	// registered.
	FeatureMarks
	// FeatureLeases says that the member vouches for its quiet calls and busy users, and relies on such leases.
	FeatureLeases
	// FeatureZones says that the member keeps a copy of each entry outside its owner's zone.
	FeatureZones
	// FeatureRefusesOld says that the member refuses nodes that are older than the release before its own.
	FeatureRefusesOld
	// FeatureRefusesUnreleased says that the member refuses nodes that are older than the first release.
	FeatureRefusesUnreleased
	// FeatureSerials says that the member keeps the serial of a call in its legs, tickets and events.
	FeatureSerials
	// FeatureEndCalls says that the member stops sends and invitations for the API's EndCalls.
	FeatureEndCalls
	// FeatureDirections says that the member keeps the address, the names and the demand for the relay of a call.
	FeatureDirections
	// FeatureBundles says that the member takes several texts of a call in one message.
	FeatureBundles
	// FeatureStandingOrders says that the member's homes take the orders for a user, and its directory sends them.
	FeatureStandingOrders

	endOfFeatures
)

// SupportedFeatures returns the features of this build.
func SupportedFeatures() Features { return endOfFeatures - 1 }

// Has reports whether f contains all features of want.
func (f Features) Has(want Features) bool { return f&want == want }

// Supports reports whether the view has a member of this name, and that member has all features of want.
func (v View) Supports(name string, want Features) bool {
	m := v.member(name)
	return m != nil && m.Features.Has(want)
}

// AllSupport reports whether each member has all features of want.
func (v View) AllSupport(want Features) bool {
	for i := range v.Members {
		if !v.Members[i].Features.Has(want) {
			return false
		}
	}
	return true
}
