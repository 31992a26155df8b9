package protocol

// name returns the name of an enumeration's value.
func name(names []string, i int) string {
	if i < len(names) {
		return names[i]
	}
	return "UNKNOWN"
}
