package userfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/files/textfile"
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

// The names of the columns, in lower case and without punctuation. A name of the second list is used only if the header
// has no name of the first list.
var (
	userNames  = [][]string{{"user", "users", "userid"}, {"username", "uid", "id", "login", "name", "sub", "email"}}
	tokenNames = [][]string{{"token", "tokens"}, {"accesstoken", "authtoken", "idtoken", "jwt", "cookie", "session"}}
)

var (
	punctuation = strings.NewReplacer(" ", "", "\u00a0", "", "_", "", "-", "")
	startOfJSON = regexp.MustCompile(`^[\[{\s]+("|$)`)
)

// isIgnored reports whether a line is an empty row, a comment, or the line that tells Excel the separator.
func isIgnored(line string) bool {
	line = textfile.Trim(line)
	content := strings.Trim(line, separators+`" `)
	return content == "" || content == "sep=" || strings.HasPrefix(line, "#")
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
	first := slices.IndexFunc(lines, func(line string) bool { return !isIgnored(line) })
	if first == none {
		return layout{}, errNoUsers
	}
	for i := first; i < min(len(lines), first+maxTitle+1); i++ {
		l, err := layoutOfHeader(lines[i])
		isRow := func(line string) bool { return !isIgnored(line) && len(split(line, l.separator)) > 1 }
		switch {
		case err != nil:
			return l, fmt.Errorf("line %d: %w", i+1, err)
		case l.header == nil:
		case slices.ContainsFunc(lines[:i], isRow):
			return l, fmt.Errorf("line %d: there are rows above this header: move it to the top", i+1)
		default:
			l.start = i + 1
			return l, nil
		}
	}
	l, err := layoutOfRow(lines[first])
	if err != nil {
		return l, fmt.Errorf("line %d: %w", first+1, err)
	}
	l.start = first
	return l, nil
}

// layoutOfHeader returns the zero layout if the line is not a header.
func layoutOfHeader(line string) (layout, error) {
	for _, separator := range separators + " " {
		cells := split(line, separator)
		users, tokens := columnsNamed(cells, userNames), columnsNamed(cells, tokenNames)
		isSentence := separator == ' ' && len(cells) > 2 // a title such as "Users and tokens"
		switch {
		case len(users) == 0 || len(tokens) == 0 || isSentence:
		case len(users) > 1 || len(tokens) > 1:
			return layout{}, errors.New(`the header is ambiguous: name exactly one column "user", and one "token"`)
		default:
			return layout{separator: separator, header: cells, width: len(cells), user: users[0], token: tokens[0]}, nil
		}
	}
	return layout{}, nil
}

func columnsNamed(cells []string, lists [][]string) (columns []int) {
	for _, names := range lists {
		for i, cell := range cells {
			if slices.Contains(names, punctuation.Replace(strings.ToLower(cell))) {
				columns = append(columns, i)
			}
		}
		if len(columns) > 0 {
			break
		}
	}
	return columns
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
	switch cells := split(line, ','); {
	case len(fitting) == 1:
		return layout{separator: fitting[0], width: 2, token: 1}, nil
	case len(columnsNamed(cells, tokenNames)) == 1:
		return layout{}, errors.New(`the header has no column "user"`)
	case len(columnsNamed(cells, userNames)) == 1:
		return layout{separator: ',', header: cells, width: 1, token: none}, nil
	case len(split(line, ' ')) > 1:
		return layout{separator: ' ', width: 2, token: 1}, nil
	}
	return layout{separator: ',', width: 1, token: none}, nil
}
