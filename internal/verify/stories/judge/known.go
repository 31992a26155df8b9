package judge

// knownFault returns the name of the known fault of the product by which a check has failed, or "".
func (c *Chronicle) knownFault(s subject) string {
	return ""
}
