package home

// Release ends the home of a device that will connect to another node, without ending the invitations that the device
// has sent. The device reports them to its next home. For phones the directory causes this; the API's device is not in
// the directory.
func (h *Home) Release(s *Step) {
	h.setLost(s.Now)
	h.leaveOutgoing(s)
	h.incoming = nil
	h.left = true
	h.endMove()
}
