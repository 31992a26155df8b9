package home

// Release shuts down the home of a device that will connect to another node, without ending the invitations that the
// device has sent. The device reports them to its next home. For phones the directory triggers this. The API's device
// needs Release because it is not in the directory.
func (h *Home) Release(s *Step) {
	h.setLost(s)
	h.leaveOutgoing(s)
	h.incoming = nil
	h.left = true
	h.endMove()
}
