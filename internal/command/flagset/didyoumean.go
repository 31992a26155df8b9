package flagset

// DidYouMean returns a question that suggests the most similar known name, or "" if no name is similar.
func DidYouMean(name string, known []string) string {
	best, least := "", max(len(name)/4, 2)+1
	for _, k := range known {
		if d := distance(name, k); d < least {
			best, least = k, d
		}
	}
	if best == "" {
		return ""
	}
	return "; did you mean " + best + "?"
}

// didYouMeanOrHelp is DidYouMean, with a reference to --help if no name is similar.
func didYouMeanOrHelp(name string, known []string) string {
	if text := DidYouMean(name, known); text != "" {
		return text
	}
	return " (see --help)"
}

// distance returns the Levenshtein distance. Its cost is the product of the lengths, so it does not compare long texts.
func distance(a, b string) int {
	const long = 64
	if len(a) > long || len(b) > long {
		return len(a) + len(b)
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			change := diagonal
			if a[i] != b[j] {
				change++
			}
			diagonal = row[j+1]
			row[j+1] = min(change, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
