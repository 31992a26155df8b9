package conversation

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
)

// maxDepth limits the nesting of definitions and loops, so that a definition that uses itself is an error.
const maxDepth = 16

// A line is a line of a file that is neither empty nor a comment.
type line struct {
	file  string // for a line of a definition, the file that uses it
	where string // file and line number, followed by the place of each "do" that has led here
	text  string
}

// A definition is the block of a "define".
type definition struct {
	parameters []string
	body       []line
}

// definitions are shared by all files.
type definitions map[string]definition

// readLines returns the lines of all files, after it has expanded definitions, loops and invitation ids.
func readLines(fsys fs.FS) ([]line, error) {
	files, err := fs.Glob(fsys, "*.txt")
	if err != nil {
		return nil, err
	}
	defs := definitions{}
	var lines []line
	for _, file := range files {
		content, err := fs.ReadFile(fsys, file)
		if err != nil {
			return nil, err
		}
		rest, err := defs.collect(splitLines(file, string(content)))
		if err != nil {
			return nil, err
		}
		lines = append(lines, rest...)
	}
	return defs.expand(lines, 0)
}

// splitLines joins a line that ends with a backslash to the next line.
func splitLines(file, content string) []line {
	var lines []line
	continued := false
	for i, text := range strings.Split(content, "\n") {
		text = strings.TrimSpace(text)
		if !continued {
			if text == "" || text[0] == '#' {
				continue
			}
			lines = append(lines, line{file: file, where: fmt.Sprintf("%s:%d", file, i+1)})
		}
		text, continued = strings.CutSuffix(text, `\`)
		lines[len(lines)-1].text += text
	}
	return lines
}

// collect adds the definitions among lines to d, and returns the other lines.
func (d definitions) collect(lines []line) ([]line, error) {
	var others []line
	for i := 0; i < len(lines); i++ {
		words := strings.Fields(lines[i].text)
		if len(words) < 2 || words[0] != "define" {
			others = append(others, lines[i])
			continue
		}
		if _, ok := d[words[1]]; ok {
			return nil, fmt.Errorf("%s: %s is already defined", lines[i].where, words[1])
		}
		body, err := block(lines[i:])
		if err != nil {
			return nil, err
		}
		d[words[1]] = definition{words[2:], body}
		i += len(body) + 1
	}
	return others, nil
}

// block returns the lines between the first line and its "end".
func block(lines []line) ([]line, error) {
	depth := 0
	for i, l := range lines {
		switch keyword, _ := cutWord(l.text); keyword {
		case "define", "for":
			depth++
		case "end":
			if depth--; depth == 0 {
				return lines[1:i], nil
			}
		}
	}
	return nil, fmt.Errorf(`%s: the block has no "end"`, lines[0].where)
}

func (d definitions) expand(lines []line, depth int) ([]line, error) {
	var all []line
	for i := 0; i < len(lines); i++ {
		l := lines[i]
		var inner []line
		var err error
		switch keyword, rest := cutWord(l.text); keyword {
		case "do":
			inner, err = d.use(l, rest)
		case "for":
			var body []line
			if body, err = block(lines[i:]); err != nil {
				return nil, err
			}
			i += len(body) + 1
			inner, err = unroll(rest, body)
		default:
			l.text = expandIDs(l.text)
			all = append(all, l)
			continue
		}
		if depth == maxDepth {
			err = errors.New("definitions are nested too deeply")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.where, err)
		}
		if inner, err = d.expand(inner, depth+1); err != nil {
			return nil, err
		}
		all = append(all, inner...)
	}
	return all, nil
}

// use returns the body of the definition that text names, with the arguments that follow the name.
func (d definitions) use(user line, text string) ([]line, error) {
	name, arguments := cutWord(text)
	def, ok := d[name]
	if !ok {
		return nil, fmt.Errorf("%s is not defined", name)
	}
	if len(def.parameters) == 0 && arguments != "" {
		return nil, fmt.Errorf("%s has no parameters", name)
	}
	body := substitute(def.body, def.parameters, arguments)
	for i := range body {
		body[i].file = user.file
		body[i].where += ", from " + user.where
	}
	return body, nil
}

// unroll returns the body once for each item of a loop's header, which is "@a @b in ITEM, ITEM" or "@i in 1..9".
func unroll(header string, body []line) ([]line, error) {
	parameters, list, ok := strings.Cut(header, " in ")
	if !ok {
		return nil, errors.New(`a loop is written as "for @x in a, b" or "for @i in 1..9"`)
	}
	items := strings.Split(list, ", ")
	if low, high, ok := parseRange(list); ok {
		items = nil
		for i := low; i <= high; i++ {
			items = append(items, strconv.Itoa(i))
		}
	}
	var all []line
	for _, item := range items {
		all = append(all, substitute(body, strings.Fields(parameters), strings.TrimSpace(item))...)
	}
	return all, nil
}

var parameterSyntax = regexp.MustCompile(`@[a-z]+`)

// substitute returns a copy of body in which each parameter is replaced by one word of arguments. The last parameter
// takes all remaining words.
func substitute(body []line, parameters []string, arguments string) []line {
	values := map[string]string{}
	for i, name := range parameters {
		if values[name] = arguments; i < len(parameters)-1 {
			values[name], arguments = cutWord(arguments)
		}
	}
	var lines []line
	for _, l := range body {
		l.text = strings.TrimSpace(parameterSyntax.ReplaceAllStringFunc(l.text, func(name string) string {
			if v, ok := values[name]; ok {
				return v
			}
			return name // the parameter of an inner loop
		}))
		lines = append(lines, l)
	}
	return lines
}

var (
	shortID = regexp.MustCompile(`#\d{1,5}`)
	longID  = regexp.MustCompile(`0{20}\d{5}g`)
)

// expandIDs replaces #1, #2 and so on by valid invitation ids.
func expandIDs(text string) string {
	return shortID.ReplaceAllStringFunc(text, func(id string) string { return fmt.Sprintf("%025sg", id[1:]) })
}

// shorten undoes [expandIDs], and cuts a long text.
func shorten(text string) string {
	const limit = 300
	text = longID.ReplaceAllStringFunc(text, func(id string) string { return "#" + strings.TrimLeft(id[:25], "0") })
	if len(text) > limit {
		return strings.ToValidUTF8(text[:limit], "") + "..."
	}
	return text
}

// cutWord splits text after its first word.
func cutWord(text string) (word, rest string) {
	word, rest, _ = strings.Cut(text, " ")
	return word, strings.TrimSpace(rest)
}

// parseRange parses "LOW..HIGH".
func parseRange(text string) (low, high int, ok bool) {
	first, second, _ := strings.Cut(text, "..")
	low, lowErr := strconv.Atoi(first)
	high, highErr := strconv.Atoi(second)
	return low, high, lowErr == nil && highErr == nil
}
