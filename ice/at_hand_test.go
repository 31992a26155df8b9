package ice_test

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/ice"
)

func TestServersAtHandFollowTheSecretAndNeverWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret := func() []byte { return []byte("the first secret") }
		servers, err := ice.New(ice.Config{URLs: []string{"turn:turn.example"}, Secret: func() []byte { return secret() }})
		if err != nil {
			t.Fatal(err)
		}
		wantCurrent := func() {
			t.Helper()
			got, ok := servers.AtHand("alice")
			if want := servers.Configuration("alice"); !ok || !reflect.DeepEqual(got, want) {
				t.Errorf("got %v, %v, want %v", got, ok, want)
			}
		}
		wantNone := func(within time.Duration) {
			t.Helper()
			begin := time.Now()
			if _, ok := servers.AtHand("alice"); ok || time.Since(begin) > within {
				t.Errorf("got %v after %v", ok, time.Since(begin))
			}
		}
		change := func(to func() []byte) {
			time.Sleep(time.Second)
			synctest.Wait()
			secret = to
		}
		wantCurrent()

		change(func() []byte { panic("no secret") })
		wantNone(0)

		mounted := make(chan struct{})
		change(func() []byte { <-mounted; return []byte("the second secret") })
		wantNone(2 * time.Millisecond)
		wantNone(0)
		time.Sleep(time.Minute)
		wantNone(0)

		close(mounted)
		synctest.Wait()
		wantCurrent()
	})
}
