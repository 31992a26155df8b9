package stories

import "slices"

// verb is something that an actor can do in a step.
type verb struct {
	args string // the kinds of its arguments: "user", "duration", "count", or "users" for one or more
	do   func(*world, Step)
}

// verbsOf returns what an actor can do, or nil if there is no such actor.
func verbsOf(actor string) map[string]verb {
	switch {
	case slices.Contains(users, actor):
		return userVerbs
	case slices.Contains(nodeNames, actor):
		return nodeVerbs
	case actor == backEndActor:
		return backEndVerbs
	case actor == storeActor:
		return storeVerbs
	case actor == clusterActor:
		return clusterVerbs
	case actor == hookActor:
		return hookVerbs
	case actor == networkActor:
		return networkVerbs
	}
	return nil
}

var userVerbs = map[string]verb{
	"dials":     {"user", withApp((*app).dial)},
	"opens":     {"users", withApp((*app).open)},
	"answers":   {"user", withApp((*app).answer)},
	"declines":  {"user", withApp((*app).decline)},
	"adds":      {"user", withApp((*app).add)},
	"cancels":   {"user", withApp((*app).cancelAdd)},
	"transfers": {"user", withApp((*app).transfer)},
	"joins":     {"", withApp((*app).join)},
	"holds":     {"", withApp((*app).hold)},
	"resumes":   {"", withApp((*app).hold)},
	"hangs-up":  {"", withApp((*app).hangUp)},
	"moves":     {"", withApp((*app).move)},
	"logs-out":  {"", withApp((*app).logOut)},
	"crashes":   {"", withApp((*app).crash)},
	"reloads":   {"", withApp((*app).reload)},
	"starts":    {"", withPerson((*person).start)},
	"wakes":     {"", withPerson((*person).wake)},

	"takes-back":   {"", withApp((*app).takeBack)},
	"keeps-ticket": {"", withApp((*app).keepTicket)},
	"replays":      {"user", withApp((*app).replayAdd)},
	"resends":      {"user", withApp((*app).replaySend)},

	"repeats-end":  {"count", withApp((*app).repeatEnd)},
	"repeats-call": {"count", withApp((*app).repeatCall)},

	"dials-team":  {"users", withApp((*app).dialTeam)},
	"wants-quiet": {"duration", withApp((*app).wantQuiet)},

	"falls-silent":  {"", withPerson(func(p *person) { p.setNetwork(silent) })},
	"disconnects":   {"", withPerson(func(p *person) { p.setNetwork(broken) })},
	"reconnects":    {"", withPerson(func(p *person) { p.setNetwork(working) })},
	"loses-media":   {"", withPerson(func(p *person) { p.mediaLost = true })},
	"regains-media": {"", withPerson(func(p *person) { p.mediaLost = false })},
}

var backEndVerbs = map[string]verb{
	"hangs-up": {"user", (*world).orderHangUp},
	"adds":     {"user user", (*world).orderAdd},
	"removes":  {"user user", (*world).orderRemove},
	"ends":     {"user", (*world).orderEnd},
	"limits":   {"user duration", (*world).orderLimit},
	"logs-out": {"user", (*world).orderLogOut},
	"explains": {"user", (*world).explain},
	"accepts":  {"user", (*world).orderAnswer},
	"refuses":  {"user", (*world).orderAnswer},

	"goes-down": {"", func(w *world, _ Step) { w.webhookDown.Store(true) }},
	"comes-up":  {"", func(w *world, _ Step) { w.restoreWebhook() }},
}

var hookVerbs = map[string]verb{
	"goes-down": {"", func(w *world, _ Step) { w.setHook(hookFails) }},
	"hangs":     {"", func(w *world, _ Step) { w.setHook(hookHangs) }},
	"comes-up":  {"", func(w *world, _ Step) { w.setHook(hookAnswers) }},
}

var networkVerbs = map[string]verb{"lags": {"duration", (*world).lag}}

var storeVerbs = map[string]verb{
	"goes-down": {"", (*world).failStore},
	"comes-up":  {"", (*world).restoreStore},
}

var nodeVerbs = map[string]verb{
	"restarts": {"", withNode((*node).restart)},
	"dies":     {"", withNode((*node).kill)},
	"pauses":   {"duration", withNode((*node).pause)},
	"is-slow":  {"duration", withNode((*node).slowDown)},
	"is-cut":   {"", withNode((*node).cut)},
	"recovers": {"", withNode((*node).recover)},
	"is-off":   {"duration", withNode((*node).setClock)},

	"restarts-after": {"count", afterMessages((*node).restart)},
	"dies-after":     {"count", afterMessages((*node).kill)},

	"gets-410":        {"", withNode((*node).getGone)},
	"loses-webhook":   {"", withNode((*node).loseWebhook)},
	"regains-webhook": {"", withNode((*node).regainWebhook)},
}

var clusterVerbs = map[string]verb{
	"replaces-key": {"", (*world).replaceTicketKey},
	"restarts":     {"", withAllNodes((*node).restart)},
	"dies":         {"", withAllNodes((*node).kill)},
	"recovers":     {"", withAllNodes((*node).recover)},

	"sets-events-age": {"duration", withAllNodes((*node).setEventsAge)},
}

func withPerson(do func(*person)) func(*world, Step) {
	return func(w *world, s Step) { do(w.people[s.Actor]) }
}

// withApp makes a verb that needs a running app.
func withApp(do func(*app, Step)) func(*world, Step) {
	return func(w *world, s Step) {
		if a := w.people[s.Actor].app; a != nil {
			do(a, s)
		}
	}
}

func withNode(do func(*node, Step)) func(*world, Step) {
	return func(w *world, s Step) { do(w.nodes[slices.Index(nodeNames, s.Actor)], s) }
}

func withAllNodes(do func(*node, Step)) func(*world, Step) {
	return func(w *world, s Step) {
		for _, n := range w.nodes {
			do(n, s)
		}
	}
}
