// Package invitation has the words that a node, its hooks and the Go SDK share. All its values are plain data.
//
//   - Who and what: [User], [Device], [Profile], and the [ID] of an invitation, which is also the id of its call.
//   - How an invitation goes: [LocalState], [RemoteState], [Timers], and at the end an [Outcome] with a [Reason].
//   - Why a request has failed: a [CallError], and a [Refusal] with the exact [Cause]. [End] says why a node has closed a
//     connection. docs/codes.md lists all their values.
//   - What a hook is asked, and what it answers: [Question], [Decision], [Visibility] and [Limits].
//   - A call: [Member], [Quality], [CallEndReason], and in the call log [MissedCall] and [PastCall].
package invitation
