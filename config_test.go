package ringfleet_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// TestNegativeLimits: Check names each session limit that is negative, including limits that are added later.
func TestNegativeLimits(t *testing.T) {
	for field := range reflect.TypeOf(ringfleet.Config{}.Session).Fields() {
		config := ringfleet.Config{Authenticator: auth.Development{}}
		value := reflect.ValueOf(&config.Session).Elem().FieldByIndex(field.Index)
		if !value.CanInt() && !value.CanFloat() {
			continue
		}
		value.Set(reflect.ValueOf(-1).Convert(field.Type))
		if err := config.Check(); err == nil || !strings.Contains(err.Error(), "Session."+field.Name) {
			t.Errorf("Session.%s is -1: got %v; add its range to Check in config.go", field.Name, err)
		}
	}
}

func TestTheRangeOfTheNoMediaTimeout(t *testing.T) {
	for timeout, valid := range map[time.Duration]bool{
		0: true, time.Second: true, 24 * time.Hour: true, -time.Second: false, 600: false, 25 * time.Hour: false,
	} {
		config := ringfleet.Config{Authenticator: auth.Development{}, NoMediaTimeout: timeout}
		if err := config.Check(); (err == nil) != valid {
			t.Errorf("NoMediaTimeout is %v: got %v", timeout, err)
		}
	}
}
