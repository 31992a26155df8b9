// Package setting names settings in errors and warnings, in the way in which the reader has written them.
//
// A text names a setting by its field of ringfleet.Config, in braces: "set {Cluster.GossipKeys}". A program that embeds
// a node gets the name of the field. The node's command calls [UseFlags], so that its users get the flag.
package setting

import (
	"fmt"
	"strings"
	"sync/atomic"
)

var flags atomic.Pointer[map[string]string]

// UseFlags makes all later texts of the process name flags. byField has the flag for each field.
func UseFlags(byField map[string]string) { flags.Store(&byField) }

// Name returns the name of a field for the user of this process.
func Name(field string) string {
	if byField := flags.Load(); byField != nil && (*byField)[field] != "" {
		return (*byField)[field]
	}
	return field
}

// Text formats like fmt.Sprintf, and replaces each {Field} in the format by its [Name]. Braces in the arguments stay.
func Text(format string, args ...any) string { return fmt.Sprintf(expand(format, Name), args...) }

// An Error is a mistake in a configuration. Make it with [Errorf].
type Error struct {
	pkg    string
	format string
	args   []any
}

// Errorf returns an error of the package pkg. The format is as for [Text], and may have %w.
func Errorf(pkg, format string, args ...any) error { return &Error{pkg, format, args} }

// Error implements error.
func (e *Error) Error() string { return e.pkg + ": " + e.Named(Name).Error() }

// Unwrap returns an error that wraps the arguments of %w.
func (e *Error) Unwrap() error { return e.Named(Name) }

// Field returns the first field that the error names, or "".
func (e *Error) Field() string {
	_, rest, _ := strings.Cut(e.format, "{")
	field, _, _ := strings.Cut(rest, "}")
	return field
}

// Named returns the error with other names for its fields, and without the name of its package.
func (e *Error) Named(name func(field string) string) error {
	return fmt.Errorf(expand(e.format, name), e.args...)
}

func expand(format string, name func(field string) string) string {
	before, rest, _ := strings.Cut(format, "{")
	field, after, found := strings.Cut(rest, "}")
	if !found {
		return format
	}
	return before + name(field) + expand(after, name)
}
