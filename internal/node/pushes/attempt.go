package pushes

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

// An attempt is one push to one registration, without retries.
type attempt struct {
	subject
	app      *app
	payload  push.Payload
	number   int       // starts at 1
	caused   time.Time // when the event happened
	deadline time.Time // the attempt is not started after this time
	canceled *atomic.Bool
	// done is called once. It must not block.
	done func(result)
}

// result is the result of an attempt.
type result struct {
	verdict     provider.Verdict  // zero if no request was made
	pausedUntil time.Time         // no request was made, because the provider has asked to wait until then
	record      *apipb.PushRecord // as it was recorded
}

// submit queues an attempt in the lane of its app and host.
func (p *Pushes) submit(a *attempt) {
	host := a.app.provider.Host(*a.row)
	a.app.lanes.submit(host, &task{
		user: a.row.User,
		run:  func(ctx context.Context) { a.done(p.try(ctx, a, host)) },
		fail: func(why reason) { a.done(result{record: p.notSent(a.subject, why)}) },
	})
}

// try sends a push, unless it is no longer wanted or must wait.
func (p *Pushes) try(ctx context.Context, a *attempt, host string) result {
	row, start := *a.row, time.Now()
	switch until := p.pauses.until(row, host); {
	case a.canceled.Load():
		return result{record: p.notSent(a.subject, overtaken)}
	case !start.Before(a.deadline):
		return result{record: p.notSent(a.subject, expired)}
	case start.Before(until):
		return result{pausedUntil: until, record: p.notSent(a.subject, paused)}
	}
	a.payload.UnregisterURL = p.unregisterURL(row)
	v := a.app.provider.Send(ctx, row, a.payload)
	now := time.Now()
	p.pauses.note(row, host, v, now)
	if v.Action == provider.Delivered && a.kind == push.Ring {
		p.metrics.delay.WithLabelValues(row.App).Observe(now.Sub(a.caused).Seconds())
	}
	p.saveVerdict(row, v, now)
	if ctx.Err() == nil {
		p.logVerdict(row, v)
	}
	return result{verdict: v, record: p.answered(a.subject, a.number, v, now.Sub(start))}
}

// saveVerdict queues the change of a registration that follows from a verdict. Losing the change does no harm, because
// after the next push the provider gives the same answer.
func (p *Pushes) saveVerdict(row push.Registration, v provider.Verdict, now time.Time) {
	var result push.Result
	switch {
	case v.Action == provider.Dead:
	case v.Action == provider.Skip:
		result = push.Result{Error: v.Reason, SkipUntil: now.Add(provider.SkipTime), Sandbox: row.Sandbox}
	case v.Action == provider.Delivered && (v.SwitchEnvironment || row.Error != ""):
		result = push.Result{Sandbox: row.Sandbox != v.SwitchEnvironment}
	default:
		return
	}
	p.writes.submit("", &task{
		user: row.User,
		run: func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, writeTimeout)
			defer cancel()
			var err error
			if v.Action == provider.Dead {
				_, err = p.store.DeleteRegistration(ctx, row.User, row.ID(), v.DeadSince)
			} else {
				err = p.store.RecordResult(ctx, row.ID(), row.Registered, result)
			}
			if err != nil {
				p.storeFailed("write", err)
			}
		},
		fail: func(reason) {},
	})
}

// logVerdict logs a failure that an operator may have to act on, sampled per app and reason.
func (p *Pushes) logVerdict(row push.Registration, v provider.Verdict) {
	level, message := slog.LevelWarn, ""
	switch v.Action {
	case provider.Delivered, provider.Dead:
		return
	case provider.Misconfigured:
		level, message = slog.LevelError, "push provider rejects the app's settings"
	case provider.Skip:
		message = "push provider rejects a token"
	case provider.Retry:
		message = "push failed and will be retried"
	case provider.Dropped:
		message = "push dropped"
	}
	attrs := []slog.Attr{slog.String("app", row.App), slog.String("reason", v.Reason), slog.Int("status", v.Status)}
	if v.Detail != "" {
		attrs = append(attrs, slog.String("error", v.Detail))
	}
	if v.Setting != "" {
		attrs = append(attrs, slog.String("hint", "check "+v.Setting+" in the apps file"))
	}
	p.log.Log(level, row.App+" "+v.Reason, message, attrs...)
}

// storeFailed logs an error of the store, sampled per operation.
func (p *Pushes) storeFailed(operation string, err error) {
	if p.ctx.Err() == nil {
		p.log.Log(slog.LevelWarn, operation, "push registrations are unavailable",
			slog.String("operation", operation), slog.Any("error", err))
	}
}
