package conversation

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A value is what a conversation writes after a field's name: an input for the client, or a pattern for its output.
// Data on the client's side is a tree as encoding/json decodes it, with [json.Number] for numbers.
type value interface {
	// build returns the value as data.
	build(vars variables) (any, error)
	// match reports whether data fits, where nil is an absent field. It may set variables even if it returns false.
	match(data any, vars variables) bool
}

type (
	word   string // a text without quotes; it may be a number, a variable or a pattern
	quoted string
	object []field // a name may occur twice
	list   []value
)

type field struct {
	name  string
	value value
}

// variables hold the data that patterns have matched, by names without ? or $.
type variables map[string]any

// more is the last item of a list pattern that allows further items.
const more = word("...")

// parseObject parses fields that are separated by spaces.
func parseObject(text string) (object, error) {
	s := &scanner{rest: text + "}"}
	o := s.object()
	if s.err == nil && s.rest != "" {
		s.err = errors.New("there is a } without a {")
	}
	return o, s.err
}

type scanner struct {
	rest string
	err  error
}

// skip consumes spaces and then prefix, if it follows.
func (s *scanner) skip(prefix string) (found bool) {
	s.rest, found = strings.CutPrefix(strings.TrimLeft(s.rest, " "), prefix)
	return found
}

// until consumes the text before the first of some characters. That text must not be empty.
func (s *scanner) until(chars string) string {
	i := strings.IndexAny(s.rest, chars)
	if i <= 0 {
		s.fail("a name, a value or a closing bracket")
		return ""
	}
	text := s.rest[:i]
	s.rest = s.rest[i:]
	return text
}

func (s *scanner) fail(missing string) {
	if s.err == nil {
		s.err = fmt.Errorf("%s is missing before %q", missing, strings.TrimSuffix(s.rest, "}"))
	}
}

func (s *scanner) object() object {
	o := object{}
	for s.err == nil && !s.skip("}") {
		path := strings.Split(s.until("= }]"), ".")
		if !s.skip("=") {
			s.fail("=")
		}
		v := s.value()
		for i := len(path) - 1; i > 0; i-- {
			v = object{{path[i], v}}
		}
		o = append(o, field{path[0], v})
	}
	return o
}

func (s *scanner) value() value {
	switch {
	case s.skip("{"):
		return s.object()
	case s.skip("["):
		l := list{}
		for s.err == nil && !s.skip("]") {
			l = append(l, s.value())
		}
		return l
	case strings.HasPrefix(s.rest, `"`):
		return s.quoted()
	}
	return word(s.until(" }]"))
}

func (s *scanner) quoted() quoted {
	literal, err := strconv.QuotedPrefix(s.rest)
	if err != nil {
		s.fail("a valid quoted text")
		return ""
	}
	s.rest = s.rest[len(literal):]
	text, _ := strconv.Unquote(literal) // QuotedPrefix has checked it
	if !s.skip("*") {
		return quoted(text)
	}
	count, err := strconv.ParseUint(s.until(" }]"), 10, 20)
	if err != nil {
		s.fail("a count")
		return ""
	}
	return quoted(strings.Repeat(text, int(count)))
}

func (w word) build(vars variables) (any, error) {
	if name, ok := strings.CutPrefix(string(w), "$"); ok {
		if vars[name] == nil {
			return nil, fmt.Errorf("%s is not set", w)
		}
		return vars[name], nil
	}
	if _, err := strconv.ParseUint(string(w), 10, 64); err == nil {
		return json.Number(w), nil
	}
	if w == "true" || w == "false" {
		return w == "true", nil
	}
	return string(w), nil
}

func (q quoted) build(variables) (any, error) { return string(q), nil }

// build lets a later field replace an earlier field of the same name. If both fields are objects, it merges them.
func (o object) build(vars variables) (any, error) {
	data := map[string]any{}
	for _, f := range o {
		v, err := f.value.build(vars)
		if err != nil {
			return nil, err
		}
		earlier, wasObject := data[f.name].(map[string]any)
		if later, isObject := v.(map[string]any); wasObject && isObject {
			maps.Copy(earlier, later)
		} else {
			data[f.name] = v
		}
	}
	return data, nil
}

func (l list) build(vars variables) (any, error) {
	data := make([]any, len(l))
	for i, item := range l {
		var err error
		if data[i], err = item.build(vars); err != nil {
			return nil, err
		}
	}
	return data, nil
}

func (w word) match(data any, vars variables) bool {
	if first, others, ok := strings.Cut(string(w), "|"); ok {
		return word(first).match(data, vars) || word(others).match(data, vars)
	}
	if low, high, ok := parseRange(string(w)); ok {
		n, err := strconv.ParseFloat(fmt.Sprint(data), 64)
		return (err == nil || data == nil) && float64(low) <= n && n <= float64(high)
	}
	switch {
	case w == "any":
		return !isZero(data)
	case w == "none":
		return isZero(data)
	case w == "": // the rest of "a|" or "!"
		return false
	case w[0] == '!':
		return !w[1:].match(data, vars)
	case w[0] == '?':
		vars[string(w[1:])] = data
		return !isZero(data)
	case w[0] == '$':
		return data != nil && fmt.Sprint(data) == fmt.Sprint(vars[string(w[1:])])
	case data == nil:
		return w == "0" || w == "false"
	}
	return fmt.Sprint(data) == string(w)
}

func (q quoted) match(data any, _ variables) bool { return data == string(q) || data == nil && q == "" }

// match ignores the fields that o does not name.
func (o object) match(data any, vars variables) bool {
	fields, ok := data.(map[string]any)
	return ok && !slices.ContainsFunc(o, func(f field) bool { return !f.value.match(fields[f.name], vars) })
}

// match ignores the order of the items.
func (l list) match(data any, vars variables) bool {
	items, _ := data.([]any)
	items = slices.Clone(items)
	for _, pattern := range l {
		if w, ok := pattern.(word); ok && w == more {
			return true
		}
		i := slices.IndexFunc(items, func(item any) bool { return pattern.match(item, vars) })
		if i < 0 {
			return false
		}
		items = slices.Delete(items, i, i+1)
	}
	return len(items) == 0
}

// isZero reports whether data means the same as an absent field. An empty object is not the same as an absent field.
func isZero(data any) bool {
	if items, ok := data.([]any); ok {
		return len(items) == 0
	}
	return data == nil || data == "" || data == false || data == json.Number("0")
}

// decode parses a JSON object.
func decode(text string) (map[string]any, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var data map[string]any
	err := d.Decode(&data)
	return data, err
}

// formatFields writes data as a conversation would.
func formatFields(data map[string]any) string {
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(data)) {
		fields = append(fields, name+"="+format(data[name]))
	}
	return strings.Join(fields, " ")
}

func format(data any) string {
	switch data := data.(type) {
	case map[string]any:
		return "{" + formatFields(data) + "}"
	case []any:
		items := make([]string, len(data))
		for i, item := range data {
			items[i] = format(item)
		}
		return "[" + strings.Join(items, " ") + "]"
	case string:
		if len(data) > 100 {
			return fmt.Sprintf("%.20q...(%d bytes)", data, len(data))
		}
		if data == "" || strings.ContainsAny(data, " \n") {
			return strconv.Quote(data)
		}
	}
	return fmt.Sprint(data)
}
