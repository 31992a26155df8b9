package directory

import (
	"cmp"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// register stores where a device is connected, and answers with the current location. It sends a new location to the
// device's earlier home and to all callers of the user.
func (r *request) register() {
	in, name := r.in.Register, r.in.From.Device.Name
	if name == invitation.Agent { // the API has no location here
		r.sendCallers(r.entry.callers, []facts.Recipient{{Name: name, Place: in.Place}})
		return
	}
	i := slices.IndexFunc(r.entry.devices, func(d device) bool { return d.name == name })
	if i < 0 {
		r.entry.evictDisconnected(r.table.config.MaxDevices)
		i = len(r.entry.devices)
		r.entry.devices = append(r.entry.devices, device{name: name})
	}
	d := &r.entry.devices[i]
	before, newer := d.place, in.Place.Compare(d.place) > 0
	logout := r.table.logoutOf(facts.Device{User: r.in.To.Device.User, Name: name})
	ended := !in.Place.Lost && logout.ends(r.now, in.Place, d.loginTime(in))
	switch {
	case ended: // a higher number would make it look like a later login
	case !newer && before != in.Place && !in.Place.Lost && d.precedes(in):
		// The later connection has the lower number.
		r.sendRegistered(r.in.From, &facts.Registered{
			Number: in.Place.Number, Place: before, RaisedFrom: d.raisedFrom, Raise: true,
		})
		return
	case newer && !before.Lost && in.ConnectedAt < d.connectedAt && before.Node != in.Place.Node:
		// The earlier connection has the higher number.
		r.sendHome(d, facts.Registered{Place: in.Place, RaisedFrom: in.RaisedFrom, Raise: true})
		return
	}
	if newer {
		if in.Place.Login() != before.Login() {
			d.loginAt, d.raisedFrom = 0, 0
		}
		d.place, d.connectedAt, d.raisedFrom = in.Place, in.ConnectedAt, cmp.Or(in.RaisedFrom, d.raisedFrom)
	}
	isCurrent := newer || d.hasLatestRound(in)
	if isCurrent {
		d.wantsOrders, d.awaitsAnswer = in.WantsOrders, false
		r.registerBusy(d, newer)
	}
	if d.loginAt == 0 && d.hasLogin(in.Place) {
		d.loginAt = in.LoginAt
	}
	d.registeredAt = r.now
	switch {
	case d.earlier != nil && in.Place.Node == d.earlier.Node:
		r.earlierHomeStopped(d)
	case newer && before != (facts.Place{}) && before.Node != d.place.Node && !before.Empty:
		d.earlier = new(before)
	}
	if in.Round == 0 {
		return
	}
	over, displaces := true, false
	if m := logout.enforce(r.now, in.Place, d.loginTime(in)); m != nil {
		r.sendRegistered(r.in.From, m)
	} else {
		over, displaces = r.displace(d)
	}
	if over {
		if in.FindCallers && !d.place.Lost { // the device stays connected until the callers have its last reports
			r.sendCallers(r.entry.nextCallers(), r.entry.places())
		}
		return
	}
	awaitsEarlier := r.informEarlierHome(d, newer)
	if isCurrent {
		d.awaitsAnswer = awaitsEarlier && !displaces
	}
	var next []*caller
	if d.place != before {
		r.entry.informed = 0
	}
	if !d.place.Lost && (d.place != before || in.FindCallers) {
		next = r.entry.nextCallers()
	}
	answer := r.answerFor(d, logout)
	answer.Number = in.Place.Number
	if !displaces && !awaitsEarlier { // without a round, the home registers again until the earlier logins have ended
		answer.Round = in.Round
	}
	if followsSoon := newer && d.awaitsAnswer && len(answer.Callers) == 0; !followsSoon {
		r.sendRegistered(r.in.From, &answer)
	}
	if len(next) > 0 {
		r.sendCallers(next, r.entry.places())
	}
}

// answerFor returns the answer to a registration of a device, without Number and Round.
func (r *request) answerFor(d *device, logout Logout) facts.Registered {
	return facts.Registered{
		Place: d.place, RaisedFrom: d.raisedFrom, LoginAt: d.loginAt,
		Callers: r.callers(), NoCallers: r.noCallers(), EndedThrough: logout.Through, NoOrders: r.noOrders(d),
	}
}

// earlierHomeStopped answers the registration that has waited for the device's earlier home.
func (r *request) earlierHomeStopped(d *device) {
	d.earlier = nil
	logout := r.table.logoutOf(facts.Device{User: r.in.To.Device.User, Name: d.name})
	if d.awaitsAnswer && !logout.covers(d.place) {
		answer := r.answerFor(d, logout)
		answer.Round = d.round
		r.sendHome(d, answer)
	}
	d.awaitsAnswer = false
}

// informEarlierHome sends a device's location to its earlier home, and reports whether that home must confirm it.
// A home on a draining node gets one message. If that is lost, the home registers by itself, because it has sent its
// device away or soon will.
func (r *request) informEarlierHome(d *device, newer bool) (awaited bool) {
	if d.earlier == nil || !r.members.Has(d.earlier.Node) {
		return false
	}
	drains := r.table.config.Drains
	plannedMove := drains != nil && drains(d.earlier.Node) && d.earlier.Login() == d.place.Login()
	if newer || !plannedMove {
		moved := device{name: d.name, place: *d.earlier}
		r.sendHome(&moved, facts.Registered{Place: d.place, RaisedFrom: d.raisedFrom, LoginAt: d.loginAt})
	}
	return !plannedMove
}

// precedes reports whether the device's known connection is older than the connection in a Register. On a coarse or a
// fake clock a connection can end, and the next can begin, at the same instant.
func (d *device) precedes(in *facts.Register) bool {
	if in.ConnectedAt == d.connectedAt {
		return d.place.Lost
	}
	return in.ConnectedAt > d.connectedAt
}

// hasLatestRound reports whether a Register is from the device's location, and is not from an earlier round.
func (d *device) hasLatestRound(in *facts.Register) bool {
	return in.Place == d.place && in.Round >= d.round
}

// hasLogin reports whether a location belongs to the device's current login.
func (d *device) hasLogin(p facts.Place) bool {
	return p.Login() == d.place.Login() || p.Login() == d.raisedFrom
}

// loginTime returns when the login in a Register began; 0: unknown.
func (d *device) loginTime(in *facts.Register) Time {
	if d.hasLogin(in.Place) {
		return cmp.Or(d.loginAt, in.LoginAt)
	}
	return in.LoginAt
}

// evictDisconnected makes room for a device. At most limit disconnected devices are kept, because all locations are
// sent to every caller. It removes the device with the oldest registration.
func (e *entry) evictDisconnected(limit int) {
	away, first := 0, 0
	for i := range e.devices {
		d := &e.devices[i]
		if !d.place.Lost {
			continue
		}
		if away == 0 || d.registeredAt < e.devices[first].registeredAt {
			first = i
		}
		away++
	}
	if away >= limit {
		e.devices = slices.Delete(e.devices, first, first+1)
	}
}

// sendHome sends a message to the home at a device's location.
func (r *request) sendHome(d *device, m facts.Registered) {
	m.Number = d.place.Number
	r.sendRegistered(facts.Address{Node: d.place.Node, Device: facts.Device{User: r.in.To.Device.User, Name: d.name}}, &m)
}

// callersAtOnce is the number of callers to which a location is sent at once, the oldest first. The home asks for the
// next batch every 300 ms, which makes about 1,000 callers a second. So a user with very many callers overloads neither
// the node nor the device's connection.
const callersAtOnce = 300

// nextCallers returns the next callers to send the location to. After the last caller it starts again.
func (e *entry) nextCallers() []*caller {
	count := int32(len(e.callers))
	if e.informed >= count {
		e.informed = 0
	}
	from := e.informed
	e.informed = min(from+callersAtOnce, count)
	return e.callers[from:e.informed]
}

// callers returns at most callersAtOnce invitations that wait for the user or have not received the location yet.
func (r *request) callers() (ids []invitation.ID) {
	all, informed := r.entry.callers, int(r.entry.informed)
	for i := range all {
		i = (informed + i) % len(all)
		c, next := all[i], i >= informed && len(all) > callersAtOnce
		if len(ids) < callersAtOnce && (c.waiting || next) && c.until > r.now && r.members.Has(c.home.Node) {
			ids = append(ids, c.id)
		}
	}
	return ids
}

// noCallers reports whether the directory is sure that no invitation to the user is in progress. The directory does not
// learn every outcome, so it assumes that an invitation is live until its timers have expired, unless it was canceled.
func (r *request) noCallers() bool {
	mayRing := func(c *caller) bool { return c.cancel == invitation.NoReason && c.until > r.now }
	return r.table.Complete(r.now) && !slices.ContainsFunc(r.entry.callers, mayRing)
}

// noOrders reports whether the home may rely on having missed no order. Only a home with a call needs to know that.
func (r *request) noOrders(d *device) bool {
	ask, hasCall := r.table.config.NoOrders, d.wantsOrders || d.busy != nil
	return ask != nil && hasCall && ask(r.in.To.Device.User, d.wantsOrders)
}

// sendCallers sends the given recipients to each of the callers. The message has the facts that [facts.Facts.Reply]
// returns.
func (r *request) sendCallers(callers []*caller, recipients []facts.Recipient) {
	for _, c := range callers {
		if c.until <= r.now {
			continue
		}
		f := facts.Facts{Caller: facts.Place{Number: c.number, Node: c.home.Node}, Cancel: c.cancel, Recipients: recipients}
		r.sendSync(c.home, &facts.Sync{ID: c.id, Side: invitation.Caller, Facts: f, WantReply: r.in.Register.FindCallers})
	}
}

// displace enforces the policy for several logins. over reports whether the login of d has ended or must get a higher
// number. displaces reports whether d ends the login of another connected device.
func (r *request) displace(d *device) (over, displaces bool) {
	if !r.table.config.Single {
		return r.tooMany(d), false
	}
	for i := range r.entry.devices {
		other := &r.entry.devices[i]
		if other.name == d.name {
			continue
		}
		last, earlier := d, other
		if other.place.Login() >= d.place.Login() {
			last, earlier = other, d
		}
		earlier.busy = nil      // its login has ended
		if earlier.place.Lost { // it is informed when it connects
			continue
		}
		order, known := earlier.compareLogin(last)
		m := facts.Registered{
			Place: last.place, End: invitation.EndRemoteLogin,
			Raise: known && order > 0 || !known && last.place.Login() == earlier.place.Login(),
		}
		if earlier == d {
			m.Number = r.in.Register.Place.Number
			r.sendRegistered(r.in.From, &m)
			return true, false
		}
		r.sendHome(earlier, m)
		displaces = displaces || r.members.Has(earlier.place.Node)
	}
	return false, displaces
}

// compareLogin orders logins by measured time; known is false if the times do not suffice. A login is never later than
// the device's connection.
func (d *device) compareLogin(o *device) (order int, known bool) {
	switch {
	case d.loginAt != 0 && o.loginAt != 0:
		return cmp.Or(cmp.Compare(d.loginAt, o.loginAt), cmp.Compare(d.name, o.name)), true
	case d.loginAt != 0 && o.connectedAt != 0 && o.connectedAt < d.loginAt:
		return 1, true
	case o.loginAt != 0 && d.connectedAt != 0 && d.connectedAt < o.loginAt:
		return -1, true
	}
	return 0, false
}

// tooMany ends the login of d if the user has more devices than allowed and d has logged in last.
func (r *request) tooMany(d *device) bool {
	earlier := 0
	for _, o := range r.entry.devices {
		if o.name != d.name && r.members.Reach(o.place) && o.place.Login() <= d.place.Login() {
			earlier++
		}
	}
	if d.place.Lost || earlier < r.table.config.MaxDevices {
		return false
	}
	r.sendHome(d, facts.Registered{Place: d.place, End: invitation.EndTooMany})
	return true
}
