// Package pushmock has mocks of the external services that push notifications need: HTTP/2 servers on loopback that act
// as APNs, FCM and a Web Push service, and a [Store] in memory.
//
// The servers follow the providers' documents, and were never compared with the real services. They verify credentials
// and answer wrong credentials as the provider would. A request that breaks the protocol fails the test.
//
//	mock := pushmock.Start(t)
//	config.Push.Apps = mock.Apps()          // or pass mock.AppsFile() to a process
//	r := mock.NewRegistration(pushmock.FCM) // a device installs the app
//	mock.Script(r.Token, pushmock.Response{Status: 404, Reason: "UNREGISTERED"})
//	...
//	got := mock.Wait(r.Token, 1)[0].Payload
package pushmock
