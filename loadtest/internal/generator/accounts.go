package generator

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/userfile"
)

// accounts are the users of --users-file. The zero value stands for a run that invents its users.
type accounts struct {
	file    string
	byUser  map[invitation.User]userfile.Account
	digest  string            // of the users in their order, without the tokens
	regular []invitation.User // logged in for the whole run
	spare   []invitation.User // see spares.go
}

// read reads the file. All users are regular until [Options.setAsideSpares] is called.
func (a *accounts) read(o *Options) error {
	if a.file == "" {
		return nil
	}
	if o.Chaos != nil {
		return errors.New("a run with faults has users of its own")
	}
	all, err := userfile.Read(a.file)
	if err != nil {
		return err
	}
	hasTokens, hasFlag := all[0].Token != "", o.tokens.source() != nil
	switch {
	case hasTokens && hasFlag:
		return fmt.Errorf("%s has tokens: omit --token, --token-file and --jwt-key-file", a.file)
	case hasTokens:
		o.tokens.listed = a.token
	case !hasFlag && o.platform == nil:
		return fmt.Errorf(`%s: line %d has no token: add it after a comma, in the column "token" if there is a header, `+
			"or give --jwt-key-file or --token-file", a.file, all[0].Line)
	}
	a.byUser = make(map[invitation.User]userfile.Account, len(all))
	hash := sha256.New()
	for _, one := range all {
		a.byUser[one.User] = one
		a.regular = append(a.regular, one.User)
		fmt.Fprintln(hash, one.User)
	}
	a.digest = hex.EncodeToString(hash.Sum(nil))
	if o.job != nil && o.job.Users != a.digest {
		return fmt.Errorf("%s differs from the leader's file: want the same users in the same order", a.file)
	}
	return nil
}

func (a *accounts) token(_ context.Context, user invitation.User) (string, error) {
	return a.byUser[user].Token, nil
}

// locate adds the user's line to an error, if the user is from the file.
func (a *accounts) locate(user invitation.User, err error) error {
	if one, listed := a.byUser[user]; listed {
		return fmt.Errorf("%s: line %d: %w", a.file, one.Line, err)
	}
	return err
}

// setAsideSpares divides the users of the file into regular and spare users, and sets the default of --users.
func (o *Options) setAsideSpares() error {
	a := &o.accounts
	if a.file == "" {
		return nil
	}
	var perCall int
	var name string
	for _, w := range o.mix.parts {
		if n := w.scenario.guests(); w.weight > 0 && n > perCall {
			perCall, name = n, w.scenario.name
		}
	}
	if !o.calling() && o.stages == "" { // the stages are not parsed yet
		perCall = 0
	}
	total, parts := len(a.regular), max(o.part.of, o.workers.count(), 1)
	spares := perCall * parts
	if !o.usersSet {
		o.Users = total
		if spares > 0 {
			o.Users = min(total/2, total-spares)
		}
		o.Users = max(o.Users, 2*parts)
	}
	switch {
	case o.Users < 0: // complete reports it
	case o.Users <= total-spares:
		a.regular, a.spare = a.regular[:o.Users], a.regular[o.Users:]
	case spares == 0:
		return fmt.Errorf("%s has too few users: it has %d, and the run needs %d (--users)", a.file, total, o.Users)
	default:
		return fmt.Errorf("%s has too few users: it has %d, and the run needs %d who stay logged in (--users) "+
			"and at least %d more for the scenario %s (--mix)", a.file, total, o.Users, spares, name)
	}
	return nil
}

// regularName returns the name of a user who is logged in for the whole run.
func (r *Run) regularName(i int) invitation.User {
	if a := &r.options.accounts; a.file != "" {
		return a.regular[i]
	}
	return invitation.User(fmt.Sprintf("%s-%d", r.prefix, i))
}
