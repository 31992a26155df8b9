// Package conversation plays the conversations of sdk/conformance/conversations with an SDK. In a conversation this
// package is the app, the node, the network and the clock of one scripted client. The README in that folder defines
// the format.
package conversation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// A Conversation is a sequence of inputs for a client and of expectations.
type Conversation struct {
	// Name is the name of the file without its extension, a slash, and the name within the file.
	Name string

	needs []string // the conversation is skipped if the SDK lacks one of these features
	steps []step
}

// Load reads the conversations of all files *.txt in the root of fsys.
func Load(fsys fs.FS) ([]Conversation, error) {
	lines, err := readLines(fsys)
	if err != nil {
		return nil, err
	}
	var all []Conversation
	names := map[string]bool{}
	file := "" // of the last conversation
	for _, l := range lines {
		keyword, rest := cutWord(l.text)
		if keyword == "===" {
			file = l.file
			name := strings.TrimSuffix(file, ".txt") + "/" + rest
			if names[name] {
				return nil, fmt.Errorf("%s: there are two conversations named %s", l.where, name)
			}
			names[name] = true
			all = append(all, Conversation{Name: name})
			continue
		}
		if l.file != file {
			return nil, fmt.Errorf(`%s: a conversation must begin with "=== NAME"`, l.where)
		}
		c := &all[len(all)-1]
		if keyword == "needs" {
			c.needs = append(c.needs, rest)
			continue
		}
		if keyword == "sleep" {
			c.needs = append(c.needs, keyword)
		}
		act, err := parseAction(l.text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.where, err)
		}
		c.steps = append(c.steps, step{l, act})
	}
	if len(all) == 0 {
		return nil, errors.New("there are no conversations")
	}
	return all, nil
}

// Play resets the adapter and plays the conversation with a new client. An error names the line that failed, and ends
// with a transcript. It wraps [errors.ErrUnsupported] if the SDK lacks a feature that the conversation needs.
func (c Conversation) Play(ctx context.Context, process *adapter.Process) error {
	for _, feature := range c.needs {
		if process.Lacks(feature) {
			return fmt.Errorf("the SDK lacks %s: %w", feature, errors.ErrUnsupported)
		}
	}
	if _, _, err := process.Step(ctx, adapter.Command{Do: "reset"}); err != nil {
		return err
	}
	p := newPlayer(process)
	for i, s := range c.steps {
		err := s.act(ctx, p)
		if err == nil && i == len(c.steps)-1 {
			err = p.checkUnexpected()
		}
		if err != nil {
			return fmt.Errorf("%s: %s\n%w\n%s", s.where, shorten(s.text), err, &p.transcript)
		}
	}
	return nil
}
