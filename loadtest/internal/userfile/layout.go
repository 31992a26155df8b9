package userfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// layout says where a file has its users and tokens. Indexes count from 0.
type layout struct {
	separator   rune
	header      []string // nil: there is none
	start       int      // the index of the first line that may have a user
	width       int      // the number of columns
	user, token int      // the indexes of these columns
}

const (
	none       = -1 // the index of a missing column
	separators = ",;\t"
	maxTitle   = 10 // lines above the header
)

var (
	startOfJSON = regexp.MustCompile(`^[\[{\s]+("|$)`)
	// decoration matches the lines that the programs of databases print around a table: rules, and the number of rows.
	decoration = regexp.MustCompile(`^([+|]?-{3,}[-+| ]*|\(\d+( \pL+)+\)|\d+ rows? in set.*)$`)
)

// isIgnored reports whether a line is an empty row, a comment, a decoration, or the line that tells Excel the
// separator.
func isIgnored(line string) bool {
	line = textfile.Trim(line)
	content := strings.Trim(line, separators+`" `)
	return content == "" || content == "sep=" || strings.HasPrefix(line, "#") || decoration.MatchString(line)
}

// split returns the cells of a line; none if its quotes do not fit the separator.
func split(line string, separator rune) []string {
	cells, err := newReader(line, separator).Read()
	if err != nil {
		return nil
	}
	return trim(cells)
}

// findLayout takes the layout from the header, or else from the first row.
func findLayout(lines []string) (layout, error) {
	first := nextRow(lines, 0)
	if first == none {
		return layout{}, errNoUsers
	}
	if l, err := findHeader(lines[:min(len(lines), first+maxTitle+1)]); l.header != nil {
		return l, err
	}
	l, err := layoutOfRow(lines[first])
	if second := nextRow(lines, first+1); err == nil && second != none {
		err = checkTitle(lines[first], lines[second])
	}
	if err != nil {
		return l, fmt.Errorf("line %d: %w", first+1, err)
	}
	l.start = first
	return l, nil
}

// nextRow returns the index of the first line from a given line on that is not ignored.
func nextRow(lines []string, from int) int {
	if i := slices.IndexFunc(lines[from:], func(line string) bool { return !isIgnored(line) }); i >= 0 {
		return from + i
	}
	return none
}

// checkTitle rejects a first line that lacks the separator of the second line. Only a header could tell whether it is a
// title, or a user without a token.
func checkTitle(first, second string) error {
	l, err := layoutOfRow(second)
	hasColumns := err == nil && l.width > 1 && l.separator != ' '
	if hasColumns && !strings.ContainsAny(first, separators) {
		return fmt.Errorf("this line has no %q like the next one: if it is a title, begin it with #", l.separator)
	}
	return nil
}

// layoutOfRow returns the layout of a file whose first line does not name two columns.
func layoutOfRow(line string) (layout, error) {
	if startOfJSON.MatchString(strings.TrimSpace(line)) {
		return layout{}, errors.New("this is JSON: want CSV, with a user and a token in each line")
	}
	var fitting []rune
	for _, separator := range separators {
		if cells, err := newReader(line, separator).Read(); err == nil && len(cells) > 1 {
			fitting = append(fitting, separator)
		}
	}
	if len(fitting) > 1 { // a separator at the end of the line does not count
		filled := slices.DeleteFunc(slices.Clone(fitting), func(s rune) bool { return len(split(line, s)) < 2 })
		if len(filled) != 1 {
			return layout{}, fmt.Errorf("both %q and %q could separate the columns: add a header, such as user%ctoken",
				fitting[0], fitting[1], fitting[0])
		}
		fitting = filled
	}
	switch {
	case len(fitting) == 1:
		return layout{separator: fitting[0], width: 2, token: 1}, nil
	case len(split(line, ' ')) > 1:
		return layout{separator: ' ', width: 2, token: 1}, nil
	}
	return layout{separator: ',', width: 1, token: none}, nil
}
