package ringfleet_test

import (
	"encoding/base64"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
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

// TestMistakesNameTheirField has mistakes that are easy to make, and that a node would otherwise notice late or never.
func TestMistakesNameTheirField(t *testing.T) {
	sink := events.SinkConfig{Name: "bills", Sink: new(events.Webhook), Timeout: 10}
	inBase64 := []byte(base64.StdEncoding.EncodeToString(make([]byte, 32)))
	for want, config := range map[string]ringfleet.Config{
		"HookTimeout is 5ns":                 {HookTimeout: 5},
		"LoginTimeout is 10µs":               {LoginTimeout: 10_000},
		"PingInterval is 25ns":               {PingInterval: 25},
		"IdleTimeout is 60ns":                {IdleTimeout: 60},
		`Events.Sinks "bills": Timeout`:      {Events: events.Config{Sinks: []events.SinkConfig{sink}}},
		"Cluster.GossipKeys[0] has 44 bytes": {Cluster: &ringfleet.ClusterConfig{GossipKeys: [][]byte{inBase64}}},
	} {
		config.Authenticator = auth.Development{}
		if err := config.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
