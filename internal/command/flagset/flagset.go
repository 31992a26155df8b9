// Package flagset reads the settings of a command from its arguments, from environment variables and from a file. A
// [flag.FlagSet] defines the settings. An argument overrides a variable, and a variable overrides the file.
//
// It reports all mistakes at once, each with the name of the setting and its origin. Input with a clear meaning is
// accepted (one pair of quotes around a value, = between name and value, yes for true). Otherwise the error shows the
// right form (a time without a unit, a decimal comma).
package flagset

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// Sources are where settings come from. With the zero value, only the arguments are read. The shell has already removed
// the quotes around arguments, so any remaining quotes belong to the values.
type Sources struct {
	// Prefix begins the names of variables: with RINGFLEET, --client-address is RINGFLEET_CLIENT_ADDRESS. The default
	// reads no variables.
	Prefix string
	// Environ is the environment, as os.Environ returns it.
	Environ []string
	// File is the setting that names a file of settings. The default is none.
	File string
	// Lists has the names of the settings whose value is a comma-separated list. It is used for [Result.Warnings].
	Lists []string
	// IsWord reports whether an argument that begins with - and is not a flag is a positional argument, such as the id
	// -100123. Flag parsing stops there, as it does at any positional argument. By default no such argument is positional.
	IsWord func(argument string) bool
}

// Origin is where the value of a setting is from.
type Origin struct {
	Flag     bool   // an argument
	Variable string // the name of a variable
	File     string
	Line     int
}

// String returns the origin in a form that can prefix a message.
func (o Origin) String() string {
	switch {
	case o.File != "":
		return fmt.Sprintf("%s:%d", o.File, o.Line)
	case o.Variable != "":
		return o.Variable
	case o.Flag:
		return "command line"
	}
	return "default"
}

// Result has the origins and mistakes of the settings.
type Result struct {
	flags    *flag.FlagSet
	origins  map[string]Origin
	invalid  map[string]bool // settings with an invalid value
	lists    []string
	errs     []error
	warnings []string
	unquote  bool
	scope    string // " in the settings" or ""
}

// Origin returns where the value of a setting came from. It returns the zero Origin for a default value.
func (r *Result) Origin(name string) Origin { return r.origins[name] }

// ErrVersion is the error of [Parse] if the arguments ask for the version.
var ErrVersion = errors.New("the version is asked for")

// Parse sets the flags. It returns only the errors flag.ErrHelp and [ErrVersion]. Invalid input is reported later by
// [Result.Err], together with any errors that the caller passes to that method. f.Args has the remaining arguments, as
// with f.Parse.
func Parse(f *flag.FlagSet, args []string, s Sources) (*Result, error) {
	r := &Result{
		flags: f, origins: map[string]Origin{}, invalid: map[string]bool{}, unquote: s.Prefix != "",
	}
	r.lists = s.Lists
	if s.Prefix != "" {
		r.scope = " in the settings"
	}
	rest, err := r.arguments(args, s)
	if err != nil {
		return nil, err
	}
	if err := f.Parse(append([]string{"--"}, rest...)); err != nil { // so that f.Args returns the remaining arguments
		return nil, err
	}
	if s.Prefix != "" {
		r.variables(s.Prefix, s.Environ)
	}
	if s.File != "" {
		if name := f.Lookup(s.File).Value.String(); name != "" {
			r.file(s, name)
		}
	}
	return r, nil
}

// Arguments is Parse for a command without other sources. Its error is flag.ErrHelp or [ErrVersion], or lists all
// mistakes.
func Arguments(f *flag.FlagSet, args []string, isWord func(string) bool) error {
	r, err := Parse(f, args, Sources{IsWord: isWord})
	if err != nil {
		return err
	}
	return r.Err()
}

// arguments reads flags up to the first argument that is not a flag, as package flag does, but continues after a
// mistake.
func (r *Result) arguments(args []string, s Sources) (rest []string, err error) {
	what, look := "flag", DidYouMean
	if s.Prefix != "" {
		what, look = "setting", didYouMeanOrHelp
	}
	for len(args) > 0 {
		text := r.normalizeDashes(args[0])
		if len(text) < 2 || text[0] != '-' {
			return args, nil
		}
		args = args[1:]
		if text == "--" {
			return args, nil
		}
		name, value, given := strings.Cut(strings.TrimPrefix(text[1:], "-"), "=")
		if name == "" || name[0] == '-' {
			r.add("%q is not a flag: want --name or --name=value", redact.URL(text))
			continue
		}
		fl := r.flags.Lookup(name)
		if fl == nil {
			if name == "help" || name == "h" {
				return nil, flag.ErrHelp
			}
			if name == "version" {
				return nil, ErrVersion
			}
			if s.IsWord != nil && s.IsWord(text) {
				return append([]string{text}, args...), nil
			}
			r.add("there is no %s --%s%s", what, redact.URL(name), look(name, names(r.flags)))
			if !given && len(args) > 0 && !strings.HasPrefix(args[0], "-") {
				args = args[1:] // skip the next argument, which is probably the flag's value
			}
			continue
		}
		switch {
		case given:
		case isBool(fl):
			value = "true"
		case len(args) == 0:
			r.mistake(fl.Name, Origin{Flag: true}, " needs a value")
			continue
		default:
			value, args = args[0], args[1:]
		}
		r.set(fl, value, Origin{Flag: true})
	}
	return nil, nil
}

// normalizeDashes restores the -- of a flag that a word processor has turned into a long dash.
func (r *Result) normalizeDashes(argument string) string {
	rest := strings.TrimLeft(argument, "–—")
	if name, _, _ := strings.Cut(rest, "="); rest != argument && r.flags.Lookup(name) != nil {
		return "--" + rest
	}
	return argument
}

// given returns the settings that have a value.
func (r *Result) given() map[string]bool {
	all := maps.Clone(r.invalid)
	for name := range r.origins {
		all[name] = true
	}
	return all
}

// variables reads the environment.
func (r *Result) variables(prefix string, environ []string) {
	known := map[string]string{} // variable to setting
	var list []string
	for _, name := range names(r.flags) {
		variable := Variable(prefix, name)
		known[variable], list = name, append(list, variable)
	}
	given := r.given()
	seen := map[string]bool{}
	for _, v := range environ {
		variable, value, _ := strings.Cut(v, "=")
		if !strings.HasPrefix(variable, prefix+"_") || isKubernetesVariable(prefix, variable, value) {
			continue
		}
		if seen[variable] { // the first duplicate wins, as with os.Getenv
			continue
		}
		seen[variable] = true
		name, ok := known[variable]
		switch {
		case !ok:
			r.add("environment variable %s names no setting%s", variable, didYouMeanOrHelp(variable, list))
		case value == "" || given[name]:
		case hasComment(value):
			r.mistake(name, Origin{Variable: variable}, fmt.Sprintf(
				" %q: a variable cannot have a comment: remove it, or put a value with # in quotes", redact.URL(value)))
		default:
			r.set(r.flags.Lookup(name), value, Origin{Variable: variable})
		}
	}
}

// hasComment reports whether a comment follows the value. Tools that read files of variables may not remove it.
func hasComment(value string) bool {
	value = textfile.Trim(value)
	return textfile.Unquote(value) == value && textfile.CutComment("."+value) != "."+value
}

// set gives a setting a value.
func (r *Result) set(fl *flag.Flag, text string, from Origin) {
	value := text
	if r.unquote {
		value = textfile.Unquote(text)
	}
	if strings.HasSuffix(fl.Name, "-file") && redact.IsPastedKey("", value) {
		r.mistake(fl.Name, from, " "+redact.ErrPastedKey.Error())
		return
	}
	if strings.Contains(value, "://") && strings.Contains(value, redact.Mark) {
		r.mistake(fl.Name, from, " has "+redact.Mark+" in place of a secret: write the whole URL")
		return
	}
	earlier := fl.Value.String()
	value, err := normalize(fl, value)
	if err == nil {
		err = r.flags.Set(fl.Name, value)
	}
	if err != nil {
		r.mistake(fl.Name, from, fmt.Sprintf(" %q: %v", redact.URL(text), err))
	} else {
		r.checkRepeat(fl, earlier, from)
	}
	r.origins[fl.Name] = from
}

// mistake records an invalid value.
func (r *Result) mistake(name string, from Origin, text string) {
	r.errs = append(r.errs, &mistake{from, name + text})
	r.invalid[name] = true
}

func (r *Result) add(format string, args ...any) {
	r.errs = append(r.errs, fmt.Errorf(format, args...))
}

// mistake is the error of one setting.
type mistake struct {
	from Origin
	text string // begins with the name of the setting
}

// Error implements error.
func (m *mistake) Error() string {
	switch {
	case m.from.Flag:
		return "--" + m.text
	case m.from == Origin{}:
		return m.text
	}
	return m.from.String() + ": " + m.text
}

// Err returns all mistakes: the mistakes that Parse found, and others from the caller. If an error begins with the name
// of a setting, Err adds the setting's origin. It omits the caller's errors about a setting that Parse could not read.
func (r *Result) Err(others ...error) error {
	all := slices.Clone(r.errs)
	for _, err := range flatten(others) {
		name, _, _ := strings.Cut(err.Error(), " ")
		name = strings.TrimRight(name, ":,")
		switch {
		case r.flags.Lookup(name) == nil:
			all = append(all, err)
		case !r.invalid[name]:
			all = append(all, &mistake{r.origins[name], err.Error()})
		}
	}
	var texts []string
	all = slices.DeleteFunc(all, func(err error) bool {
		again := slices.Contains(texts, err.Error())
		texts = append(texts, err.Error())
		return again
	})
	switch len(all) {
	case 0:
		return nil
	case 1:
		return all[0]
	}
	return fmt.Errorf("%d mistakes%s:\n%w", len(all), r.scope, errors.Join(all...))
}

// flatten returns the parts of joined errors.
func flatten(errs []error) (all []error) {
	for _, err := range errs {
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			all = append(all, flatten(joined.Unwrap())...)
		} else if err != nil {
			all = append(all, err)
		}
	}
	return all
}

// Variable returns the environment variable of a setting.
func Variable(prefix, name string) string {
	return prefix + "_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

func names(f *flag.FlagSet) []string {
	var list []string
	f.VisitAll(func(fl *flag.Flag) { list = append(list, fl.Name) })
	return list
}

// Named puts the name of a setting before an error. It returns nil if err is nil.
func Named(setting string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", setting, err)
}
