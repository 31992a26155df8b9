package userfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These patterns match the name of a column, as columnName returns it.
var (
	exactUser = regexp.MustCompile(`^(users?|user ?id)$`)
	clearUser = regexp.MustCompile(`^(user ?name|uid|id|login|sub)$`)
	weakUser  = regexp.MustCompile(`^(name|e ?mail)$`)
	// A user can have a name like these, so they count only in a line that also names a token.
	otherUser = regexp.MustCompile(`^(\w+ id|uuid|e ?mail address|(phone|mobile)( ?number)?|msisdn)$`)

	exactToken = regexp.MustCompile(`^tokens?$`)
	clearToken = regexp.MustCompile(`^((access|auth|id) ?token|jwt|cookie|session)$`)
	otherToken = regexp.MustCompile(`^(jwt|api|app|access|auth|bearer|login|session|user|ringfleet) ?(token|jwt|cookie)$`)
)

var (
	wordStart   = regexp.MustCompile(`([a-z])([A-Z])`)
	punctuation = strings.NewReplacer("\u00a0", " ", "_", " ", "-", " ")
	// label matches a cell that could be the name of a column, unlike most tokens.
	label = regexp.MustCompile(`^[\pL ._-]{0,30}$`)
)

// columnName returns a cell in lower case, with a space between its words.
func columnName(cell string) string {
	words := punctuation.Replace(wordStart.ReplaceAllString(cell, "$1 $2"))
	return strings.Join(strings.Fields(strings.ToLower(words)), " ")
}

func columnsNamed(cells []string, name *regexp.Regexp) (columns []int) {
	for i, cell := range cells {
		if name.MatchString(columnName(cell)) {
			columns = append(columns, i)
		}
	}
	return columns
}

// userColumns returns the columns that may have the user. A name or an address does not win against another kind of id.
func userColumns(cells []string, hasToken bool) []int {
	if exact := columnsNamed(cells, exactUser); len(exact) > 0 {
		return exact
	}
	columns := columnsNamed(cells, clearUser)
	if len(columns) == 0 && hasToken {
		columns = columnsNamed(cells, otherUser)
	}
	return append(columns, columnsNamed(cells, weakUser)...)
}

// tokenColumns returns the columns with the most usual name for a token.
func tokenColumns(cells []string) (columns []int) {
	for _, name := range []*regexp.Regexp{exactToken, clearToken, otherToken} {
		if columns = columnsNamed(cells, name); len(columns) > 0 {
			break
		}
	}
	return columns
}

// findHeader returns the layout of the header among the first lines of a file, also with an error. If there is no
// header, it returns the zero layout. A line that names both columns wins, because a title can have one of the names.
func findHeader(lines []string) (layout, error) {
	for _, both := range []bool{true, false} {
		for i, line := range lines {
			l, err := layoutOfHeader(line, both)
			if l.header == nil || isIgnored(line) {
				continue
			}
			if slices.ContainsFunc(lines[:i], l.mayBeRow) {
				if !both && l.width > 1 { // this line is a row, whose user happens to have the name of a column
					continue
				}
				err = errors.New("there are rows above this header: move it to the top, or begin a title with #")
			}
			if l.start = i + 1; err != nil {
				err = fmt.Errorf("line %d: %w", i+1, err)
			}
			return l, err
		}
	}
	return layout{}, nil
}

// mayBeRow reports whether a line above the header could have a user, and is therefore no title.
func (l layout) mayBeRow(line string) bool {
	if l.width == 1 {
		return !isIgnored(line) && len(split(line, ' ')) == 1
	}
	return !isIgnored(line) && len(split(line, l.separator)) > 1
}

// layoutOfHeader returns the zero layout unless the line is a header. With both, the header must name a user and a
// token.
func layoutOfHeader(line string, both bool) (layout, error) {
	for _, separator := range separators + "| " {
		cells := split(line, separator)
		tokens := tokenColumns(cells)
		users := userColumns(cells, len(tokens) > 0)
		namesBoth := len(users) > 0 && len(tokens) > 0
		onlyLabels := !slices.ContainsFunc(cells, func(cell string) bool { return !label.MatchString(cell) })
		namesOne := !both && onlyLabels && len(users)+len(tokens) > 0
		isHeader := namesBoth || namesOne
		if separator == ' ' {
			isHeader = namesBoth && len(cells) == 2 // unlike a title such as "Users and tokens"
		}
		if isHeader {
			return headerLayout(separator, cells, users, tokens)
		}
	}
	return layout{}, nil
}

func headerLayout(separator rune, cells []string, users, tokens []int) (layout, error) {
	l := layout{separator: separator, header: cells, width: len(cells), user: none, token: none}
	if len(tokens) > 0 {
		l.token = tokens[0]
	}
	if len(users) == 0 {
		return l, errors.New(`the header has no column "user"`)
	}
	l.user = users[0]
	if len(users) > 1 || len(tokens) > 1 {
		return l, errors.New(`the header is ambiguous: name exactly one column "user", and one "token"`)
	}
	return l, nil
}
