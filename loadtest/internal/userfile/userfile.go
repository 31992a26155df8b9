// Package userfile reads a table of users and their tokens, as a spreadsheet or a script saves it.
//
// Errors name lines and columns. They never quote a cell, because any cell may be a token in the wrong column.
package userfile

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/invitation"
)

// Account is one row of the file.
type Account struct {
	User  invitation.User
	Token string // "" if the file has no column of tokens
	Line  int    // from 1
}

// Read returns the accounts in the order of the file. There is at least one, and no user occurs twice.
func Read(name string) ([]Account, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}
	accounts, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return accounts, nil
}

var errNoUsers = errors.New("there are no users: want a user and a token in each line")

func parse(text string) ([]Account, error) {
	lines := strings.Split(text, "\n")
	l, err := findLayout(lines)
	if err != nil {
		return nil, err
	}
	clear(lines[:l.start]) // empty lines keep the line numbers right
	var accounts []Account
	lineOf := map[invitation.User]int{}
	reader := newReader(strings.Join(lines, "\n"), l.separator)
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf("line %d: a quote is missing or misplaced: want quotes around a whole cell, "+
				`and "" for a quote inside`, syntax.StartLine)
		}
		line, _ := reader.FieldPos(0)
		cells = trim(cells)
		// Files that were concatenated repeat the header.
		if len(cells) == 0 || slices.Equal(cells, l.header) || isIgnored(lines[line-1]) {
			continue
		}
		a, err := l.account(cells)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		if first := lineOf[a.User]; first > 0 {
			return nil, fmt.Errorf("line %d: the same user is in line %d: remove one of the two lines", line, first)
		}
		a.Line, lineOf[a.User] = line, line
		accounts = append(accounts, a)
	}
	if len(accounts) == 0 {
		return nil, errNoUsers
	}
	return accounts, nil
}

func newReader(text string, separator rune) *csv.Reader {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.Comment = separator, '#'
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = separator != '\t' // it would drop the empty cells between tabs
	return r
}

// trim removes the blanks and single quotes around each cell, and the empty cells at the end of a row.
func trim(cells []string) []string {
	width := 0
	for i := range cells {
		if cells[i] = textfile.Unquote(cells[i]); cells[i] != "" {
			width = i + 1
		}
	}
	return cells[:width]
}

// rounded matches a long number as a spreadsheet shows it, such as 4.91701E+12.
var rounded = regexp.MustCompile(`^\d([.,]\d+)?E\+\d+$`)

func (l layout) account(cells []string) (Account, error) {
	if len(cells) > l.width {
		return Account{}, fmt.Errorf("there are %d columns, want %d: put quotes around a cell that contains %q, "+
			`or add a header that names all columns, including "user" and "token"`, len(cells), l.width, l.separator)
	}
	cells = append(cells, make([]string, l.width-len(cells))...)
	a := Account{User: invitation.User(cells[l.user])}
	switch {
	case a.User == "":
		return a, fmt.Errorf("column %d has no user", l.user+1)
	case strings.HasPrefix(cells[l.user], "eyJ") && strings.Count(cells[l.user], ".") == 2:
		return a, fmt.Errorf("column %d has a JWT: want the user there, or a header such as token,user", l.user+1)
	case !a.User.Valid():
		return a, fmt.Errorf("column %d is not a user id: want at most %d characters of printable ASCII",
			l.user+1, invitation.MaxUser)
	case rounded.MatchString(string(a.User)):
		return a, fmt.Errorf("a spreadsheet has rounded the user id: format column %d as text", l.user+1)
	case l.token == none:
		return a, nil
	}
	var err error
	a.Token, err = textfile.Token(cells[l.token])
	switch {
	case err != nil || textfile.Valid(a.Token) != nil:
		return a, fmt.Errorf("column %d is not a token: want one line of UTF-8 that is not JSON", l.token+1)
	case a.Token == "":
		return a, fmt.Errorf("column %d has no token (this file separates columns with %q)", l.token+1, l.separator)
	}
	return a, nil
}
