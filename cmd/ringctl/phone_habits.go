package main

import (
	"errors"
	"flag"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// habits are what a phone does by itself.
type habits struct {
	answer      bool
	call        invitation.User
	say         values
	hangUpAfter time.Duration // 0: never
}

func (b *habits) register(f *flag.FlagSet) {
	f.BoolVar(&b.answer, "answer", false, "")
	f.Func("call", "", func(user string) error {
		if b.call = invitation.User(user); !b.call.Valid() {
			return errors.New("want a user id of printable ASCII, such as bob")
		}
		return nil
	})
	f.Var(&b.say, "say", "")
	f.Func("hang-up-after", "", func(text string) (err error) {
		if b.hangUpAfter, err = time.ParseDuration(text); err != nil || b.hangUpAfter <= 0 {
			return errors.New("want a time of more than 0, such as 30s")
		}
		return nil
	})
}

// worksAlone reports whether the phone has something to do without commands.
func (b *habits) worksAlone() bool { return b.answer || b.call != "" }
