package link

// Hold does nothing.
//
// Deprecated: envelopes are delivered as soon as they arrive.
func (s *Stream) Hold() {}

// Release does nothing.
//
// Deprecated: see [Stream.Hold].
func (s *Stream) Release() {}
