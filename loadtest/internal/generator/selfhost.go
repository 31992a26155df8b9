package generator

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/invitation"
)

// authenticator returns an authenticator that checks the users' tokens. Without a key it accepts every user.
func (t *tokenOptions) authenticator() (gateway.Authenticator, error) {
	var key auth.Key
	var err error
	switch k := t.public().(type) {
	case nil:
		return auth.Development{}, nil
	case []byte:
		key, err = auth.SecretKey(k)
	default:
		key, err = auth.PublicKey(k)
	}
	if err != nil {
		return nil, fmt.Errorf("--jwt-key-file: %w", err)
	}
	return auth.NewJWT(auth.JWTConfig{Keys: []auth.Key{key}, Issuer: t.issuer, Audience: t.audience})
}

// startNode starts a node in this process, and makes it the target. Its limits per user are high, because few users
// make many calls. The returned function stops it.
func (o *Options) startNode() (stop func() error, err error) {
	authenticator, err := o.tokens.authenticator()
	if err != nil {
		return nil, err
	}
	node, err := ringfleet.Start(ringfleet.Config{
		Name:          "self",
		ClientAddress: "127.0.0.1:0",
		AdminAddress:  "127.0.0.1:0",
		Authenticator: authenticator,
		NoStore:       true,
		TicketKeys:    [][]byte{[]byte(rand.Text())},
		Logger:        slog.New(slog.DiscardHandler), // the generator reports what goes wrong
		Timers:        o.Timers,
		UserLimits: invitation.Limits{
			SendRate: 10_000, SendBurst: 10_000, MaxOutgoing: 4_096, MaxIncoming: 4_096, PairRate: ringfleet.Off,
		},
		MaxIncomingPerCaller: 4_096,
		LoginRatePerUser:     ringfleet.Off,
	})
	if err != nil {
		return nil, err
	}
	o.Targets = []string{"ws://" + node.ClientAddress().String()}
	o.Metrics = append(o.Metrics, "http://"+node.AdminAddress().String()+"/metrics")
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		return node.Shutdown(ctx)
	}, nil
}
