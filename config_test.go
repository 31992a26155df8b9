package ringfleet_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// TestNegativeLimits: Check names each limit of users that is negative, including limits that are added later.
func TestNegativeLimits(t *testing.T) {
	for field := range reflect.TypeOf(ringfleet.Config{}.UserLimits).Fields() {
		config := ringfleet.Config{Authenticator: auth.Development{}}
		value := reflect.ValueOf(&config.UserLimits).Elem().FieldByIndex(field.Index)
		value.Set(reflect.ValueOf(-2).Convert(field.Type))
		if err := config.Check(); err == nil || !strings.Contains(err.Error(), "UserLimits."+field.Name) {
			t.Errorf("UserLimits.%s is -2: got %v; add its range to check.go", field.Name, err)
		}
	}
}

func TestTheRangeOfTheNoMediaTimeout(t *testing.T) {
	for timeout, valid := range map[time.Duration]bool{
		0: true, ringfleet.Off: true, time.Second: true, 24 * time.Hour: true, -time.Second: false, 600: false, 25 * time.Hour: false,
	} {
		config := ringfleet.Config{Authenticator: auth.Development{}, NoMediaTimeout: timeout}
		if err := config.Check(); (err == nil) != valid {
			t.Errorf("NoMediaTimeout is %v: got %v", timeout, err)
		}
	}
}
