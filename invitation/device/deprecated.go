package device

// Names of inputs in earlier versions.
const (
	// Deprecated: use [LocalProgress].
	LocalNoticed = LocalProgress
	// Deprecated: use [LocalConfirmRequested].
	LocalAsked = LocalConfirmRequested
	// Deprecated: use [LocalEnded].
	LocalToldEnd = LocalEnded
	// Deprecated: use [RemoteAcceptRecorded].
	RemoteToldAccepting = RemoteAcceptRecorded
	// Deprecated: use [RemoteEnded].
	RemoteToldEnd = RemoteEnded
)
