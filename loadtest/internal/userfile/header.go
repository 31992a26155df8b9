package userfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These patterns match the name of a column, as columnName returns it. The second pattern of each list is used only if
// no column matches the first.
var (
	userNames = []*regexp.Regexp{
		regexp.MustCompile(`^(users?|user ?id)$`),
		regexp.MustCompile(`^((\w+ )?id|uid|uuid|sub|login|(user ?)?name|e ?mail( address)?|(phone|mobile)( ?number)?|msisdn)$`),
	}
	tokenNames = []*regexp.Regexp{
		regexp.MustCompile(`^tokens?$`),
		regexp.MustCompile(`^((\w+ |access|auth|id)?token|(\w+ )?(jwt|cookie)|session)$`),
	}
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

func columnsNamed(cells []string, patterns []*regexp.Regexp) (columns []int) {
	for _, pattern := range patterns {
		for i, cell := range cells {
			if pattern.MatchString(columnName(cell)) {
				columns = append(columns, i)
			}
		}
		if len(columns) > 0 {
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

// layoutOfHeader returns the zero layout unless the line is a header. With both, the header must name a user and a token.
func layoutOfHeader(line string, both bool) (layout, error) {
	for _, separator := range separators + "| " {
		cells := split(line, separator)
		users, tokens := columnsNamed(cells, userNames), columnsNamed(cells, tokenNames)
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
