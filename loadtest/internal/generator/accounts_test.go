package generator

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// listedArgs writes a file with the users u1 to uN, and returns the arguments of a run with that file.
func listedArgs(t *testing.T, n int, flags string) []string {
	t.Helper()
	var text []byte
	for i := range n {
		text = fmt.Appendf(text, "u%d,SECRET-u%[1]d\n", i+1)
	}
	file := filepath.Join(t.TempDir(), "users.csv")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return append(strings.Fields(flags), "--users-file", file, "--target", "a", "--seed", "1")
}

// runListed performs a run with a file of n users. The platform rejects the token of the user `rejected`.
func runListed(t *testing.T, n int, flags string, rejected invitation.User) (res *Result, err error) {
	synctest.Test(t, func(t *testing.T) {
		node := startNodes(t, []string{"a"}, "")[0]
		var o *Options
		o, err = parseJob(listedArgs(t, n, flags), io.Discard, nil, func(c Connection) client.Carrier {
			if c.Token == "SECRET-"+string(c.User) && c.User != rejected {
				return node
			}
			return &client.Tunneled{Open: func(context.Context) (client.Tunnel, error) {
				return nil, fmt.Errorf("/chat?token=%s: %w", c.Token, invitation.EndUnauthorized)
			}}
		})
		if err != nil {
			t.Fatal(err)
		}
		r := newRun(o, newScreen(t.Output(), "none"))
		res, err = r.run(t.Context())
		if free := len(r.spares.free); free != len(o.accounts.spare) {
			t.Errorf("%d of %d spare users are free after the run", free, len(o.accounts.spare))
		}
	})
	return res, err
}

func TestListedUsersServeEveryScenario(t *testing.T) {
	var all []string
	for _, s := range scenarios {
		all = append(all, s.name+"=1")
	}
	for users, flags := range map[int]string{
		24: "--calls 200 --concurrency 8 --mix " + strings.Join(all, ","),
		4:  "--calls 200 --concurrency 4 --mix cancel-before=1,offline=1,late=1,busy=1,crossing=1,talk=1",
		10: "--hold 8",
		20: "--storm --storm-cuts 1 --rate 2",
	} {
		res, err := runListed(t, users, flags, "")
		if err != nil {
			t.Fatal(err)
		}
		if res.status() != exitOK || res.Completed == 0 {
			t.Errorf("%s: %d calls, %v, %v", flags, res.Completed, res.FailedBy, res.ErrorTexts)
		}
	}
}

func TestListedUsersRunOutInTheOpenLoop(t *testing.T) {
	res, err := runListed(t, 4, "--mix offline=1 --rate 100 --calls 5", "")
	if err != nil || res.Completed != 2 || res.ErrorTexts[errNoSpares.Error()] != 3 {
		t.Errorf("%+v, %v", res, err)
	}
}

func TestListedUserIsRejected(t *testing.T) {
	for line, mix := range []string{"accept", "accept", "late", "crossing", "meet-4"} {
		res, err := runListed(t, 6, "--calls 1 --mix "+mix+"=1 --users 2", invitation.User(fmt.Sprint("u", line+1)))
		if err == nil {
			err = fmt.Errorf("%v", res.ErrorTexts)
		}
		if text := err.Error(); !strings.Contains(text, fmt.Sprint("line ", line+1)) || strings.Contains(text, "SECRET") {
			t.Errorf("%s: %v", mix, err)
		}
	}
}

func TestListedUsersAreInOnePartEach(t *testing.T) {
	var all []invitation.User
	for i := range 3 {
		o, err := parseOptions(listedArgs(t, 23, fmt.Sprintf("--part %d/3", i)), io.Discard)
		if err != nil || len(o.accounts.regular) != o.Users || len(o.accounts.spare) != 4 {
			t.Fatalf("part %d: %+v, %v", i, o, err)
		}
		all = slices.Concat(all, o.accounts.regular, o.accounts.spare)
	}
	if slices.Sort(all); len(all) != 23 || len(slices.Compact(all)) != 23 {
		t.Errorf("the parts have the users %v", all)
	}
}

func TestListedUsersDoNotFit(t *testing.T) {
	for _, c := range []struct {
		flags, want string
		job         *job
	}{
		{flags: "--users 11 --mix accept=1", want: "it has 10, and the run needs 11"},
		{flags: "--users 10", want: "1 more for the scenario cancel-before"},
		{flags: "--users 10 --storm --stages 5/1s", want: "1 more"},
		{flags: "--workers 2 --mix meet-4=1", want: "8 more for the scenario meet-4"},
		{flags: "--token x", want: "omit --token"},
		{job: &job{Users: "other"}, want: "differs from the leader's file"},
		{job: &job{Platform: true}, want: "different carriers"},
	} {
		_, err := parseJob(listedArgs(t, 10, c.flags), io.Discard, c.job, nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.flags, err, c.want)
		}
	}
}
