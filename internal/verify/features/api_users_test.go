package features_test

import (
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

var (
	devicesOfUser = scale{"devices", 1, 8, true}
	registrations = scale{"registrations", 1, push.MaxRegistrations, true}
)

// userWithDevices returns the in-process phones of a new user.
func (w *world) userWithDevices(count int) (phones []*phone) {
	defer w.withoutSockets()()
	user := w.name("user")
	for range count {
		phones = append(phones, w.login(user))
	}
	w.awaitDevices(user, count)
	return phones
}

// awaitDevices waits until the cluster knows the devices of a user. A login returns before that.
func (w *world) awaitDevices(user string, count int) {
	w.Helper()
	request := &apipb.GetUserRequest{User: user}
	w.until(func() bool { return len(w.ask(api.GetUser, request).GetUser().GetDevices()) == count })
}

var userProcedures = []feature{
	{"GetUser", devicesOfUser, func(w *world, size int) func() {
		request := &apipb.GetUserRequest{User: w.userWithDevices(size)[0].name()}
		return func() { w.want("devices", len(w.timeAsk(api.GetUser, request).GetUser().GetDevices()), size) }
	}},
	{"SetUserBusy", usersOnline, func(w *world, size int) func() {
		phones := w.newPhones(size)
		return func() {
			phones = append(phones[1:], phones[0])
			w.timeAsk(api.SetUserBusy, &apipb.SetUserBusyRequest{User: phones[0].name(), RemainingMs: 60_000})
		}
	}},
	{"EndSession", devicesOfUser, func(w *world, size int) func() {
		return func() {
			request := &apipb.EndSessionRequest{User: w.userWithDevices(size)[0].name()}
			w.want("devices", len(w.timeAsk(api.EndSession, request).GetDevices()), size)
		}
	}},
	{"EndDevice", scale{unit: "devices of the user", small: 1, large: 8}, func(w *world, size int) func() {
		return func() {
			p := w.userWithDevices(size)[0]
			w.timeAsk(api.EndDevice, &apipb.EndDeviceRequest{User: p.name(), Device: string(p.Device())})
		}
	}},
}

func (w *world) registration(user string) *apipb.PutRegistrationRequest {
	return &apipb.PutRegistrationRequest{
		User: user, Device: w.name("device"), App: pushmock.FCM, Token: w.pushes.NewRegistration(pushmock.FCM).Token,
	}
}

func (w *world) userWithRegistrations(count int) string {
	user := w.name("user")
	for range count {
		w.ask(api.PutRegistration, w.registration(user))
	}
	return user
}

var pushProcedures = []feature{
	{"PutRegistration", scale{unit: "registrations of the user", small: 1, large: 15}, func(w *world, size int) func() {
		return func() { w.timeAsk(api.PutRegistration, w.registration(w.userWithRegistrations(size))) }
	}},
	{"ListRegistrations", registrations, func(w *world, size int) func() {
		request := &apipb.ListRegistrationsRequest{User: w.userWithRegistrations(size)}
		return func() {
			w.want("registrations", len(w.timeAsk(api.ListRegistrations, request).GetRegistrations()), size)
		}
	}},
	{"DeleteRegistrations", registrations, func(w *world, size int) func() {
		return func() {
			request := &apipb.DeleteRegistrationsRequest{User: w.userWithRegistrations(size)}
			w.want("registrations", int(w.timeAsk(api.DeleteRegistrations, request).GetDeleted()), size)
		}
	}},
	{"TestPush", registrations, func(w *world, size int) func() {
		return func() {
			request := &apipb.TestPushRequest{User: w.userWithRegistrations(size)}
			w.want("pushes", len(w.timeAsk(api.TestPush, request).GetPushes()), size)
		}
	}},
	{"ListPushes", scale{unit: "pushes", small: 10, large: 2_000}, func(w *world, size int) func() {
		const each = 10
		var user string
		for range size / each {
			user = w.userWithRegistrations(each)
			w.ask(api.TestPush, &apipb.TestPushRequest{User: user})
		}
		request := &apipb.ListPushesRequest{User: user}
		return func() { w.want("pushes", len(w.timeAsk(api.ListPushes, request).GetPushes()), each) }
	}},
}
